import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../member/server.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { configFor, noLeader, silent } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { despiteSpawns, freePorts } from '../../../test/fixtures/ports.ts'
import { runHere, synod, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: an operator can back up a running cluster and restore a new one from the file. Method: save from a node that is
// taking writes, and start members on the restored directories.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `synod` starts a process, and
// `said` waits until its output matches. `startedNode` gives a server with the real API, but with a fake replica in
// place of a cluster: a test sets the fields of `replica` to simulate failures. A low `bcryptCost` makes logins fast.

function folder(): string {
  const made = temporaryFolder()
  onTestFinished(() => made[Symbol.dispose]())
  return made.path
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Saves a snapshot of 40 keys while they are being overwritten, and returns its path. */
async function savedFile(): Promise<string> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const put = async (i: number): Promise<unknown> =>
    client.call('KV/Put', { key: base64(`key ${i}`), value: base64('v'.repeat(100)) })
  for (let i = 0; i < 40; i++) await put(i)

  const file = join(folder(), 'backup.db')
  const writes = Promise.all(Array.from({ length: 40 }, async (_, i) => put(i)))
  expect(await runHere(['snapshot', 'save', file, '--endpoints', node.url])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`Snapshot saved at ${file}`),
  })
  await writes
  expect(existsSync(`${file}.part`)).toBe(false)
  return file
}

test('a directory that does not exist is named', async () => {
  const missing = join(folder(), 'missing')
  const file = join(missing, 'x.db')
  const { url } = await startedNode()

  expect(await runHere(['snapshot', 'save', file, '--endpoints', url])).toMatchObject({
    code: 1,
    stderr: `synod: ${file} cannot be written: there is no directory ${missing}\n`,
  })
})

test('Ctrl-C during a download removes the partial file', async () => {
  const node = await startedNode()
  await runHere(['put', 'large', 'v'.repeat(1_000_000), '--endpoints', node.url])

  // This proxy stops forwarding in the middle of the snapshot.
  const proxy = createServer((client) => {
    const server = connect(node.port, '127.0.0.1')
    const close = (): void => {
      client.destroy()
      server.destroy()
    }
    for (const socket of [client, server]) socket.on('error', close).on('close', close)
    client.pipe(server)
    server.on('data', (bytes) => {
      if (server.bytesRead < 500_000) client.write(bytes)
    })
  })
  const port = await freePorts(1)
  await once(proxy.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => void proxy.close())

  const path = folder()
  const save = synod(['snapshot', 'save', join(path, 'x.db'), `--endpoints=127.0.0.1:${port}`, '--command-timeout=60s'])
  onTestFinished(async () => save.kill())
  await expect.poll(() => readdirSync(path)).toEqual(['x.db.part'])

  save.signal('SIGINT')

  expect(await save.ended()).toMatchObject({ code: 130, stderr: expect.stringContaining('nothing was saved') })
  expect(readdirSync(path)).toEqual([])
})

describe('a saved snapshot', () => {
  test.each(['raft', 'multi-paxos'] as const)('restores a cluster with %s', async (engine) => {
    const file = await savedFile()
    const summary = JSON.parse((await runHere(['snapshot', 'status', file, '--json'])).stdout) as { revision: number }
    expect(summary).toMatchObject({ keys: 40, compacted: 0, leases: 0, leftOut: [] })

    const dataDir = join(folder(), 'm1')
    const initialCluster = `m1=http://127.0.0.1:${await freePorts(1)}`
    const flags = ['--name', 'm1', '--data-dir', dataDir, '--initial-cluster', initialCluster, '--engine', engine]
    const restore = ['snapshot', 'restore', file, ...flags, '--initial-cluster-token', 'test']

    expect(await runHere(restore)).toMatchObject({
      code: 0,
      stdout: `Restored 40 keys at revision ${summary.revision} into ${dataDir}\n`,
    })
    // A second restore must not overwrite the directory.
    expect(await runHere(restore)).toMatchObject({ code: 1, stderr: expect.stringMatching(/has data .*identity/) })

    const port = await freePorts(1)
    const config = configFor('m1', { dataDir, initialCluster, engine, listenClientUrls: `http://127.0.0.1:${port}` })
    // Start the restored member twice. Each start makes one write, and the second continues from the first.
    for (const revision of [summary.revision + 1, summary.revision + 2]) {
      const server = await despiteSpawns(async () => startServer(config, silent))
      const client = new EtcdClient(port)
      try {
        // A new store has revision 1, so the second key was created at revision 3.
        const saved = { key: base64('key 1'), value: base64('v'.repeat(100)), createRevision: '3' }
        expect(await client.call('KV/Range', { key: base64('key 1') })).toMatchObject({ kvs: [saved] })
        expect(await client.call('KV/Put', { key: base64('new'), value: '' })).toMatchObject({
          header: { revision: String(revision) },
        })
      } finally {
        client.close()
        await server.stop(1000)
      }
    }
  })
})

/** A member that has stored this many keys and run these commands, and has then lost contact with the others. */
async function partitionedNode(keys: number, ...commands: readonly string[]): Promise<OneNode> {
  const node = await startedNode({ bcryptCost: 4 })
  const puts = Array.from({ length: keys }, (_, i) => `put k${i} v`)
  for (const words of [...puts, ...commands])
    expect(await runHere([...words.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
  node.replica.failure = noLeader
  node.replica.leader = undefined
  return node
}

async function keysIn(file: string): Promise<number> {
  return (JSON.parse((await runHere(['snapshot', 'status', file, '--json'])).stdout) as { keys: number }).keys
}

describe('without a quorum', () => {
  test('a member refuses to send a snapshot, with a code that etcdctl does not retry', async () => {
    const client = new EtcdClient((await partitionedNode(1)).port)
    onTestFinished(() => client.close())

    const stream = client.stream('Maintenance/Snapshot')
    stream.send({})

    const failedPrecondition = 9
    expect(await stream.next()).toMatchObject({ code: failedPrecondition })
  })

  test('save skips the partitioned endpoint and uses one that is current', async () => {
    const stale = await partitionedNode(1)
    const current = await startedNode()
    for (const key of ['a', 'b']) await runHere(['put', key, 'v', '--endpoints', current.url])
    const file = join(folder(), 'backup.db')

    for (const flags of [[], ['--serializable']]) {
      const save = ['snapshot', 'save', file, '--endpoints', `${stale.url},${current.url}`, ...flags]
      expect(await runHere(save)).toMatchObject({ code: 0, stderr: '' })
      expect(await keysIn(file)).toBe(2)
    }
  })

  test('save fails, unless --serializable accepts the newest stale state with a warning', async () => {
    const older = await partitionedNode(1)
    const newer = await partitionedNode(3)
    const path = folder()
    const file = join(path, 'backup.db')
    const save = ['snapshot', 'save', file, '--endpoints', `${older.url},${newer.url}`]

    expect(await runHere(save)).toMatchObject({ code: 1, stderr: expect.stringContaining('pass --serializable') })
    expect(readdirSync(path)).toEqual([])

    const saved = await runHere([...save, '--serializable', '--json'])
    expect(saved).toMatchObject({ code: 0, stderr: expect.stringMatching(/may be stale.* at revision 4/) })
    expect(JSON.parse(saved.stdout)).toMatchObject({ endpoint: newer.url, possiblyStale: true })
    expect(await keysIn(file)).toBe(3)
  })

  test('only root can save a stale snapshot when authentication is on', async () => {
    const node = await partitionedNode(
      1,
      'user add web:pw',
      'user add root:pw',
      'user grant-role root root',
      'auth enable',
    )
    const file = join(folder(), 'backup.db')
    const save = ['snapshot', 'save', file, '--endpoints', node.url, '--serializable']

    for (const user of [[], ['--user', 'root:wrong'], ['--user', 'web:pw']]) {
      expect(await runHere([...save, ...user])).toMatchObject({ code: 1 })
      expect(existsSync(file)).toBe(false)
    }

    expect(await runHere([...save, '--user', 'root:pw'])).toMatchObject({ code: 0 })
    expect(await keysIn(file)).toBe(1)
  })
})

describe('a restore', () => {
  test('rejects invalid options, and leaves nothing behind', async () => {
    const dataDir = join(folder(), 'm1')
    const file = join(folder(), 'file')
    writeFileSync(file, 'no snapshot')
    const restore = async (...flags: readonly string[]): Promise<unknown> =>
      runHere(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags])

    expect(await restore()).toMatchObject({ code: 1, stderr: expect.stringContaining('is not a snapshot') })
    for (const alone of [['--mark-compacted'], ['--bump-revision', '5']])
      expect(await restore(...alone)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('must be used together'),
      })
    // The member's name is not among the initial members.
    const others = ['--initial-cluster', 'a=http://127.0.0.1:1,b=http://127.0.0.1:2']
    expect(await restore(...others)).toMatchObject({ code: 2, stderr: expect.stringContaining('does not contain') })
    expect(existsSync(dataDir)).toBe(false)
  })

  test('takes the member from --config-file, and flags override the file', async () => {
    const file = await savedFile()
    const path = folder()
    const config = join(path, 'synod.yaml')
    const cluster = 'initial-cluster: a=http://127.0.0.1:1,b=http://127.0.0.1:2'
    writeFileSync(config, `name: a\ndata-dir: ${path}/a\n${cluster}\nlog-level: warn\n`)
    const restore = ['snapshot', 'restore', file, '--config-file', config]

    expect((await runHere(restore)).stdout).toContain(`into ${path}/a\nRestore the same file for b too`)
    const other = await runHere([...restore, '--name', 'b', '--data-dir', `${path}/b`])
    expect(other.stdout).toContain(`into ${path}/b\nRestore the same file for a too`)

    writeFileSync(config, 'nmae: a\n')
    expect(await runHere(restore)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('line 1: nmae is unknown'),
    })
  })

  test('an unwritable file or an unresponsive member leaves no partial file', async () => {
    const path = folder()
    const file = join(path, 'backup.db')
    const endpoints = ['--endpoints', `127.0.0.1:${await freePorts(1)}`, '--command-timeout', '1s']
    expect(await runHere(['snapshot', 'save', file, ...endpoints])).toMatchObject({ code: 1 })

    const node = await startedNode()
    const missing = join(path, 'missing', 'backup.db')
    expect(await runHere(['snapshot', 'save', missing, '--endpoints', node.url])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('cannot be written'),
    })
    expect(readdirSync(path)).toEqual([])
  })
})
