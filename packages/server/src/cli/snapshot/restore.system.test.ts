import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../member/server.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { configFor, silent } from '../../../test/fixtures/one-node.ts'
import { despiteSpawns, freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { emptyFolder } from '../../../test/fixtures/snapshots/empty-folder.ts'
import { savedByEtcd, savedRevision } from '../../../test/fixtures/snapshots/snapshot-files.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// `synod snapshot restore` creates a new cluster's data directory from a snapshot of a running cluster.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster. `EtcdClient` takes and
// returns keys and values in base64.

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Saves a snapshot of 40 keys while they are being overwritten, and returns its path. */
async function saveSnapshotOf40Keys(): Promise<string> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const put = async (i: number): Promise<unknown> =>
    client.call('KV/Put', { key: base64(`key ${i}`), value: base64('v'.repeat(100)) })
  for (let i = 0; i < 40; i++) await put(i)

  const file = join(emptyFolder(), 'backup.db')
  const writes = Promise.all(Array.from({ length: 40 }, async (_, i) => put(i)))
  expect(await runCommandInProcess(['snapshot', 'save', file, '--endpoints', node.url])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`Snapshot saved at ${file}`),
  })
  await writes
  expect(existsSync(`${file}.part`)).toBe(false)
  return file
}

describe('a saved snapshot', () => {
  test.each(['raft', 'multi-paxos'] as const)('restores a cluster with %s', async (engine) => {
    const file = await saveSnapshotOf40Keys()
    const status = await runCommandInProcess(['snapshot', 'status', file, '--json'])
    const summary = JSON.parse(status.stdout) as { revision: number }
    expect(summary).toMatchObject({ keys: 40, compacted: 0, leases: 0, leftOut: [] })

    const dataDir = join(emptyFolder(), 'm1')
    const initialCluster = `m1=http://127.0.0.1:${await freePorts(1)}`
    const flags = ['--name', 'm1', '--data-dir', dataDir, '--initial-cluster', initialCluster, '--engine', engine]
    const restore = ['snapshot', 'restore', file, ...flags, '--initial-cluster-token', 'test']

    // The old cluster may have used later revisions, so the new one skips far ahead.
    const bumped = summary.revision + 1_000_000_000
    expect(await runCommandInProcess(restore)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`Restored 40 keys at revision ${bumped} into ${dataDir}\n`),
    })
    // A second restore must not overwrite the directory.
    expect(await runCommandInProcess(restore)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/has data .*identity/),
    })

    const port = await freePorts(1)
    const config = configFor('m1', { dataDir, initialCluster, engine, listenClientUrls: `http://127.0.0.1:${port}` })
    // Start the restored member twice. Each start makes one write, and the second continues from the first.
    for (const revision of [bumped + 1, bumped + 2]) {
      // A child process of another test may briefly hold the port, in which case the start is retried.
      const server = await despiteSpawns(async () => startServer(config, silent))
      const client = new EtcdClient(port)
      try {
        // A new store has revision 1, so the second key was created at revision 3.
        const saved = { key: base64('key 1'), value: base64('v'.repeat(100)), createRevision: '3' }
        expect(await client.call('KV/Range', { key: base64('key 1') })).toMatchObject({ kvs: [saved] })
        const atLostRevision = await client.call('KV/Range', { key: base64('key 1'), revision: summary.revision + 1 })
        expect(JSON.stringify(atLostRevision)).toMatch('compacted')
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

describe('a restore', () => {
  test.each([
    [['--bump-revision', '0'], savedRevision],
    [['--bump-revision', '5'], savedRevision + 5],
    [['--bump-revision', '5', '--mark-compacted'], savedRevision + 5],
  ])('with %j begins at revision %i', async (flags, revision) => {
    const file = join(emptyFolder(), 'etcd.db')
    writeFileSync(file, savedByEtcd)

    const { stdout } = await runCommandInProcess(['snapshot', 'restore', file, '--data-dir', `${file}.data`, ...flags])

    expect(stdout).toContain(`at revision ${revision} into`)
  })

  test('rejects invalid options, and leaves nothing behind', async () => {
    const dataDir = join(emptyFolder(), 'm1')
    const file = join(emptyFolder(), 'file')
    writeFileSync(file, 'no snapshot')
    const restore = async (...flags: readonly string[]): Promise<unknown> =>
      runCommandInProcess(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags])

    expect(await restore('--bump-revision', '0', '--mark-compacted')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('cannot be used with --mark-compacted'),
    })
    // The member's name is not among the initial members.
    const others = ['--initial-cluster', 'a=http://127.0.0.1:1,b=http://127.0.0.1:2']
    expect(await restore(...others)).toMatchObject({ code: 2, stderr: expect.stringContaining('does not contain') })
    expect(existsSync(dataDir)).toBe(false)
  })

  test('that has failed keeps a member from starting empty, and can be repeated', async () => {
    const dataDir = join(emptyFolder(), 'm1')
    const file = join(emptyFolder(), 'file')
    const restore = ['snapshot', 'restore', file, '--data-dir', dataDir]
    writeFileSync(file, 'no snapshot')

    const failed = await runCommandInProcess(restore)

    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('is not a snapshot') })
    expect(() => refuseForeignData(dataDir, {})).toThrow('has failed, or is still running; run it again')

    writeFileSync(file, savedByEtcd)
    expect(await runCommandInProcess(restore)).toMatchObject({ code: 0 })
    expect(() => refuseForeignData(dataDir, {})).not.toThrow()
  })

  test('takes the member from --config-file, and flags override the file', async () => {
    const file = await saveSnapshotOf40Keys()
    const path = emptyFolder()
    const config = join(path, 'synod.yaml')
    const cluster = 'initial-cluster: a=http://127.0.0.1:1,b=http://127.0.0.1:2'
    writeFileSync(config, `name: a\ndata-dir: ${path}/a\n${cluster}\nlog-level: warn\n`)
    const restore = ['snapshot', 'restore', file, '--config-file', config]

    expect((await runCommandInProcess(restore)).stdout).toMatch(
      new RegExp(`into ${path}/a\n.*\nRestore the same file for b too`),
    )
    const other = await runCommandInProcess([...restore, '--name', 'b', '--data-dir', `${path}/b`])
    expect(other.stdout).toMatch(new RegExp(`into ${path}/b\n.*\nRestore the same file for a too`))

    writeFileSync(config, 'nmae: a\n')
    expect(await runCommandInProcess(restore)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('line 1: nmae is unknown'),
    })
  })
})
