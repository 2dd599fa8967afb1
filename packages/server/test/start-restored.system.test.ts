import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { startServer } from '../src/member/server.ts'
import { EtcdClient } from './fixtures/etcd-client.ts'
import { configFor, silent } from './fixtures/one-node.ts'
import { despiteSpawns, freePorts } from './fixtures/ports.ts'
import { runCommandInProcess, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'
import { until } from './fixtures/until.ts'

// Members that were restored from one snapshot file form a cluster. A member whose restore was forgotten is refused,
// since two such members could decide without the restored state. `despiteSpawns` retries a start whose port is briefly
// held by a process that another test is spawning.

/** A snapshot that etcd has saved. Its key "changed" has version 2. */
const fromEtcd = gunzipSync(readFileSync(join(import.meta.dirname, '../testdata/snapshots/etcd-3.5.db.gz')))
/** A restored member must be started with the same token. The fixtures start all members with this one. */
const tokenFlag = ['--initial-cluster-token', 'test']

/** Writes the snapshot to a file in a new folder, which is removed when the test ends. */
function writeSnapshot(): { folder: string; file: string } {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const file = join(folder.path, 'etcd.db')
  writeFileSync(file, fromEtcd)
  return { folder: folder.path, file }
}

/** Reserves ports for the members a, b and c. Returns functions that restore a member from `file`, and start it. */
async function planThreeMembers(file: string) {
  const firstPeerPort = await freePorts(6)
  const names = ['a', 'b', 'c']
  const clientPortOf = (name: string): number => firstPeerPort + names.length + names.indexOf(name)
  const initialCluster = names.map((name, i) => `${name}=http://127.0.0.1:${firstPeerPort + i}`).join(',')

  const restore = async (name: string, dataDir: string): Promise<void> => {
    const flags = ['--name', name, '--data-dir', dataDir, '--initial-cluster', initialCluster]
    const ended = await runCommandInProcess(['snapshot', 'restore', file, ...flags, ...tokenFlag])
    expect(ended).toMatchObject({ code: 0, stderr: '' })
  }
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string): void => void warnings.push(message) }
  /** Returns a function that stops the member. */
  const start = async (name: string, dataDir: string): Promise<() => Promise<void>> => {
    const listenClientUrls = `http://127.0.0.1:${clientPortOf(name)}`
    const timing = { heartbeatInterval: 30, electionTimeout: 300 }
    const server = await despiteSpawns(async () =>
      startServer(configFor(name, { ...timing, dataDir, initialCluster, listenClientUrls }), log),
    )
    const stop = async (): Promise<void> => server.stop(0)
    onTestFinished(stop)
    return stop
  }

  return { restore, start, clientPortOf, warnings }
}

test('only restored members take part in a restored cluster', async () => {
  const { folder, file } = writeSnapshot()
  const { restore, start, clientPortOf, warnings } = await planThreeMembers(file)

  // Member b starts without its restore, and is refused.
  await restore('a', join(folder, 'a'))
  await start('a', join(folder, 'a'))
  const stopEmptyB = await start('b', join(folder, 'b-empty'))
  await until(() => warnings.some((text) => text.includes('cluster-mismatch')))
  await stopEmptyB()

  // Once b and c are restored too, the cluster serves the snapshot's data.
  for (const name of ['b', 'c']) {
    await restore(name, join(folder, name))
    await start(name, join(folder, name))
  }
  const client = new EtcdClient(clientPortOf('a'))
  onTestFinished(() => client.close())
  const key = Buffer.from('changed').toString('base64')
  const readKey = async (): Promise<string> => JSON.stringify(await client.call('KV/Range', { key }))
  // Retry until a leader has been elected.
  let response = await readKey()
  while (response.includes('error')) response = await readKey()
  expect(JSON.parse(response)).toMatchObject({ kvs: [{ key, version: '2', modRevision: expect.any(String) }] })
})

test('a PBFT cluster starts from a restored state', async () => {
  const cluster = new RealCluster({ engine: 'pbft' })
  onTestFinished(async () => cluster.stop())
  const { file } = writeSnapshot()

  // Reserve names, ports and signing keys for four members, without starting them.
  const members = await Promise.all([1, 2, 3, 4].map(async () => cluster.plan()))
  const keysOf = cluster.signingKeys()
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')

  for (const member of members) {
    const { signersFile = '' } = keysOf(member)
    const identity = ['--name', member.name, '--data-dir', member.directory]
    const peers = ['--initial-cluster', initialCluster, ...tokenFlag]
    const engine = ['--engine', 'pbft', '--signers-file', signersFile]
    const ended = await runCommandInProcess(['snapshot', 'restore', file, ...identity, ...peers, ...engine])
    expect(ended).toMatchObject({ code: 0, stderr: '' })
  }

  await Promise.all(members.map(async (member) => member.start({ initialCluster, ...keysOf(member) })))

  // One more put takes the restored key from version 2 to 3.
  const key = Buffer.from('changed').toString('base64')
  await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key, value: '' })))
  expect(await cluster.ask(2, 'KV/Range', { key })).toMatchObject({ kvs: [{ key, version: '3' }] })
})
