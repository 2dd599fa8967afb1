import { generateKeyPairSync } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { memberPids, startCluster } from '../../../test/fixtures/start/dev-cluster.ts'

// @module-tag slow
// Its quicker twin is cluster-dev.system.test.ts.

// Goal: a development cluster works with PBFT, and with the commands that exist for it. Each of its four members takes
// two ports.
//
// `startCluster` starts `synod cluster dev`, and waits until the cluster serves. `said` waits until its output matches.

test('with PBFT, the exported endpoints serve --agree and status, a second start finds its primary, and the audit finds the keys', async () => {
  using folder = temporaryFolder()
  const path = `${folder.path}/dev`
  const port = await freePorts(8)
  const flags = ['--nodes', '4', '--engine', 'pbft']
  const cluster = await startCluster(path, port, flags)
  const [, endpoints = ''] = await cluster.said(/export SYNOD_ENDPOINTS=(.+)\n/)
  const ask = async (...args: string[]): ReturnType<typeof runCommandInProcess> =>
    runCommandInProcess([...args, '--endpoints', endpoints])

  // With `--agree`, the client believes only a result on which several members agree.
  expect((await ask('put', 'k', 'v', '--agree')).code).toBe(0)
  // The lease 1234 does not exist, so all members reject this write.
  expect((await ask('put', 'k', 'w', '--agree', '--lease', '1234')).code).toBe(1)
  const [lease = ''] = /[\da-f]{8,}/.exec((await ask('lease', 'grant', '600')).stdout) ?? []
  expect((await ask('lease', 'keep-alive', '--once', lease)).stdout).toContain('600')
  // The window is the range of sequence numbers that PBFT currently accepts. Its default size is 256.
  expect((await ask('status')).stdout).toMatch(/view \d+, primary m\d, window 1 to 256\n/)

  cluster.signal('SIGINT')
  expect(await cluster.ended()).toMatchObject({ code: 0 })

  // Without `--engine`, a second start would use the default engine on a directory of PBFT.
  const withoutEngine = ['cluster', 'dev', '--nodes', '4', '--base-port', String(port), '--data-dir', path]
  expect((await runCommandInProcess(withoutEngine)).stderr).toContain('with --engine pbft')

  const again = await startCluster(path, port, flags)
  for (const { stdout } of [cluster, again]) expect(stdout).toMatch(/pid \d+ +primary\n/)

  // When a member is killed, status lists it as missing.
  const [first = 0, ...others] = memberPids(again)
  process.kill(first, 'SIGKILL')
  // This works even if only one of the other members is asked.
  const last = endpoints.split(',').at(-1) ?? ''
  while (!(await runCommandInProcess(['status', '--endpoints', last])).stdout.includes('\nmissing: m1\n'))
    await sleep(100)
  const status = JSON.parse((await runCommandInProcess(['status', '--json', '--endpoints', last])).stdout)
  expect(status.missing).toEqual(['m1'])
  const [{ window }] = status.endpoints
  expect(window.last - window.first + 1).toBe(256)

  for (const pid of others) process.kill(pid, 'SIGKILL')
  await again.ended()

  // The audit searches journals for contradictory signed messages. It finds the public keys beside the directories.
  expect(await runCommandInProcess(['audit', `${path}/m2`, `${path}/m3`])).toMatchObject({ code: 0, stderr: '' })

  await expectAuditToRefuseWrongInput(path)
})

/**
 * Checks that the audit exits with code 2 if the keys or the path are wrong. Code 1 would tell a script that a member
 * is Byzantine. `path` is the directory of a stopped cluster, whose keys this destroys.
 */
async function expectAuditToRefuseWrongInput(path: string): Promise<void> {
  const refused = (text: string): object => ({ code: 2, stdout: '', stderr: expect.stringContaining(text) })

  // The list of public keys has only a key that no member has used.
  const foreign = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
  writeFileSync(`${path}/certificates/members/m2/signers`, `m1 ${foreign}\n`)
  expect(await runCommandInProcess(['audit', `${path}/m2`])).toMatchObject(
    refused('no signature in these journals matches'),
  )

  // The path is the cluster's directory, and not a member's.
  expect(await runCommandInProcess(['audit', path])).toMatchObject(refused('is not a member’s data directory'))

  // There are no keys at all.
  rmSync(`${path}/certificates`, { recursive: true })
  expect(await runCommandInProcess(['audit', `${path}/m2`])).toMatchObject(refused('add --signers-file FILE'))
}
