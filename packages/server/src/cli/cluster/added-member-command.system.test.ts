import { writeFileSync } from 'node:fs'
import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { configFromCommand, member } from '../../../test/fixtures/membership/added-member-config.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { applyConfigFile } from '../../config/config-file.ts'
import { addSettings } from '../../config/options.ts'
import { startSettings, type StartOptions } from '../../config/start-settings.ts'
import { parseAddress } from '../../config/addresses.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import { addedMemberCommand } from './added-member-command.ts'

// Goal: `synod start` accepts the command that `member add` prints, wherever the members run.
//
// `member(id, name, peerUrls, clientUrls)` is an entry of the member list. `configFromCommand(name, peerUrl, members)`
// builds the command for a new member beside them, and resolves its flags as `start` does.

describe('the command that starts a member', () => {
  test('uses certificates from the working directory if the others use TLS', () => {
    const secure = configFromCommand('m4', 'https://10.0.0.4:2380', [
      member(1n, 'm1', ['https://10.0.0.1:2380'], ['https://10.0.0.1:2379']),
    ])

    expect(secure.clientAddresses).toMatchObject([{ url: 'https://10.0.0.4:2379' }])
    expect(secure.tls.peers).toMatchObject({ certificate: { path: 'peer.crt' } })
    expect(secure.warnings).toEqual([])
  })

  test('serves clients in plaintext if the others use TLS only for peers', () => {
    const config = configFromCommand('m4', 'https://10.0.0.4:2380', [
      member(1n, 'm1', ['https://10.0.0.1:2380'], ['http://10.0.0.1:2379']),
    ])

    expect(config.tls.clients).toBeUndefined()
  })
})

describe('the command that joins the cluster', () => {
  test("uses the cluster's engine", () => {
    const members = [member(1n, 'm1', ['http://127.0.0.1:2380'])]
    for (const engine of ['raft', 'multi-paxos'])
      expect(configFromCommand('m4', 'http://127.0.0.1:2390', members, engine).engine).toBe(engine)
  })

  test('allows plaintext peers on other machines, and advertises a reachable client address', () => {
    const config = configFromCommand('m4', 'http://[fd00::4]:65535', [
      member(1n, 'm1', ['http://[fd00::1]:2380'], ['http://[fd00::1]:2379']),
    ])

    expect(config.clientAddresses).toMatchObject([{ host: 'fd00::4', port: 2379 }])
    expect(config.warnings).toContainEqual(expect.stringContaining('--insecure-peers'))
  })

  test('lists no member twice, whatever their names and addresses', () => {
    const config = configFromCommand('m4', 'http://127.0.0.1:2390', [
      member(1n, 'twin', ['http://127.0.0.1:1', 'http://127.0.0.1:2']),
      member(2n, 'twin', ['http://127.0.0.1:3']),
      member(3n, '', ['http://127.0.0.1:4']),
      member(4n, 'everywhere', ['http://0.0.0.0:5']),
      member(5n, 'nowhere', []),
    ])

    // A member whose name is missing or taken is listed by its ID. One without a reachable address is left out.
    const known = Object.fromEntries(config.cluster.members.map(({ name, peerUrl }) => [name, peerUrl]))
    expect(known).toEqual({
      twin: 'http://127.0.0.1:1',
      '0000000000000002': 'http://127.0.0.1:3',
      '0000000000000003': 'http://127.0.0.1:4',
      m4: 'http://127.0.0.1:2390',
    })
  })
})

test('the lines for a configuration file configure the same member as the command', () => {
  const peerUrl = 'http://[fd00::4]:2380'
  const members = [member(1n, 'm1', ['http://[fd00::1]:2380'], ['http://[fd00::1]:2379'])]
  // YAML would read the name 007 as a number unless it is quoted.
  const { configLines } = addedMemberCommand('007', parseAddress(peerUrl, '--peer-urls'), members, 'raft')
  using folder = temporaryFolder()
  const file = `${folder.path}/synod.yaml`
  writeFileSync(file, [...configLines, 'insecure-peers: true'].join('\n'))

  const command = addSettings(new Command('start'), startSettings).parse([], { from: 'user' })
  expect(applyConfigFile(command, file).faults).toEqual([])

  const { name, state, cluster, clientAddresses, peerAddress } = configFromCommand('007', peerUrl, members)
  expect(resolveConfig(command.opts<StartOptions>())).toMatchObject({
    name,
    state,
    cluster,
    clientAddresses,
    peerAddress,
  })
})
