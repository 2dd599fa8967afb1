import { writeFileSync } from 'node:fs'
import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { applyConfigFile } from '../../config/config-file.ts'
import { addSettings } from '../../config/options.ts'
import { startSettings, type StartOptions } from '../../config/start-settings.ts'
import type { Member } from '../../proto/message-types.ts'
import { parseAddress } from '../../config/addresses.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import { addedMemberCommand } from './added-member-command.ts'

// Goal: `synod start` accepts the command that `member add` prints, wherever the members run. Method: parse and
// validate its flags as `start` does.

function member(id: bigint, name: string, peerUrls: readonly string[], clientUrls: readonly string[] = []): Member {
  return { id, name, peerUrls, clientUrls, isLearner: false }
}

/** The configuration that results from the printed command for a member with this name and peer URL. */
function configFromCommand(name: string, peerUrl: string, members: readonly Member[], engine = 'raft'): ServerConfig {
  // The member list already includes the new member, which has no name until it starts.
  const all = [...members, member(9n, '', [peerUrl])]
  const { command, clientUrl } = addedMemberCommand(name, parseAddress(peerUrl, ''), all, engine)

  // Turn each `--some-flag=value` into the option `someFlag`. A flag without a value is true.
  const [, ...words] = command.replaceAll("'", '').split(/ (?=--)/)
  const options = words.map((word) => {
    const [flag = '', ...value] = word.slice(2).split('=')
    const optionName = flag.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())
    return [optionName, value.join('=') || true]
  })

  const config = resolveConfig({ ...defaults, ...Object.fromEntries(options) })
  expect(config.clientAddresses).toMatchObject([{ url: clientUrl }])
  return config
}

const defaults = {
  initialClusterToken: 'synod-cluster',
  heartbeatInterval: 100,
  electionTimeout: 1000,
  quotaBackendBytes: 0,
  snapshotCount: 1,
  maxRequestBytes: 1024,
  logLevel: 'info',
  logFormat: 'auto',
  engine: 'raft',
} as const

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

  test('picks an unused client port when all members share a machine', () => {
    const config = configFromCommand('m4', 'http://127.0.0.1:2378', [
      member(1n, 'm1', ['http://127.0.0.1:2380'], ['http://127.0.0.1:2379']),
      member(2n, 'm2', ['http://localhost:2382'], ['http://localhost:2381']),
    ])

    // The search starts at the peer port, 2378, and the ports up to 2382 are taken.
    expect(config.clientAddresses).toMatchObject([{ host: '127.0.0.1', port: 2383 }])
    expect(config.state).toBe('existing')
    expect(config.warnings).toEqual([])
  })

  // Each row has the new member's peer URL, the client ports of the members at 10.0.0.1 and 10.0.0.2, and the result.
  test.each([
    ['http://10.0.0.4:2380', [4001, 4001], 4001], // The port that all others have.
    ['http://10.0.0.4:2380', [4001, 4002], 2379], // The default, because the others disagree.
    ['http://10.0.0.4:4001', [4001, 4001], 4002], // The next port, because its own peer port is in the way.
    ['http://10.0.0.1:2390', [2379, 2379], 2391], // On a shared host, the port after its peer port.
    ['http://10.0.0.1:65535', [2379, 2379], 1024], // There is no port after that one, so the search wraps around.
  ])('at %s, beside client ports %j, serves clients on port %i', (peerUrl, ports, port) => {
    const members = ports.map((clientPort, i) =>
      member(BigInt(i + 1), `m${i + 1}`, [`http://10.0.0.${i + 1}:2380`], [`http://10.0.0.${i + 1}:${clientPort}`]),
    )

    expect(configFromCommand('m4', peerUrl, members).clientAddresses).toMatchObject([{ port }])
  })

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
  const { configLines } = addedMemberCommand('007', parseAddress(peerUrl, ''), members, 'raft')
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
