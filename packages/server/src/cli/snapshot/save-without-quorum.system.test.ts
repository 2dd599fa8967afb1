import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { emptyFolder } from '../../../test/fixtures/snapshots/empty-folder.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// `synod snapshot save` takes a snapshot from a member without a quorum only if `--serializable` allows stale data.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster: a test sets the fields
// of `replica` to simulate failures.

/** A member that has stored this many keys and run these commands, and has then lost contact with the others. */
async function partitionedNode({
  keys,
  commands = [],
}: {
  keys: number
  commands?: readonly string[]
}): Promise<OneNode> {
  // A low `bcryptCost` makes logins fast.
  const node = await startedNode({ bcryptCost: 4 })
  const puts = Array.from({ length: keys }, (_, i) => `put k${i} v`)
  for (const words of [...puts, ...commands])
    expect(await runCommandInProcess([...words.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
  node.replica.failure = noLeader
  node.replica.leader = undefined
  return node
}

async function keysIn(file: string): Promise<number> {
  const { stdout } = await runCommandInProcess(['snapshot', 'status', file, '--json'])
  return (JSON.parse(stdout) as { keys: number }).keys
}

describe('without a quorum', () => {
  test('a member refuses to send a snapshot, with a code that etcdctl does not retry', async () => {
    const { port } = await partitionedNode({ keys: 1 })
    const client = new EtcdClient(port)
    onTestFinished(() => client.close())

    const stream = client.stream('Maintenance/Snapshot')
    stream.send({})

    const failedPrecondition = 9
    expect(await stream.next()).toMatchObject({ code: failedPrecondition })
  })

  test('save skips the partitioned endpoint and uses one that is current', async () => {
    const stale = await partitionedNode({ keys: 1 })
    const current = await startedNode()
    for (const key of ['a', 'b']) await runCommandInProcess(['put', key, 'v', '--endpoints', current.url])
    const file = join(emptyFolder(), 'backup.db')

    for (const flags of [[], ['--serializable']]) {
      const save = ['snapshot', 'save', file, '--endpoints', `${stale.url},${current.url}`, ...flags]
      expect(await runCommandInProcess(save)).toMatchObject({ code: 0, stderr: '' })
      expect(await keysIn(file)).toBe(2)
    }
  })

  test('save fails, unless --serializable accepts the newest stale state with a warning', async () => {
    const older = await partitionedNode({ keys: 1 })
    const newer = await partitionedNode({ keys: 3 })
    const path = emptyFolder()
    const file = join(path, 'backup.db')
    const save = ['snapshot', 'save', file, '--endpoints', `${older.url},${newer.url}`]

    expect(await runCommandInProcess(save)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('pass --serializable'),
    })
    expect(readdirSync(path)).toEqual([])

    const saved = await runCommandInProcess([...save, '--serializable', '--json'])
    expect(saved).toMatchObject({ code: 0, stderr: expect.stringMatching(/may be stale.* at revision 4/) })
    expect(JSON.parse(saved.stdout)).toMatchObject({ endpoint: newer.url, possiblyStale: true })
    expect(await keysIn(file)).toBe(3)
  })

  test('only root can save a stale snapshot when authentication is on', async () => {
    const node = await partitionedNode({
      keys: 1,
      commands: ['user add web:pw', 'user add root:pw', 'user grant-role root root', 'auth enable'],
    })
    const file = join(emptyFolder(), 'backup.db')
    const save = ['snapshot', 'save', file, '--endpoints', node.url, '--serializable']

    for (const user of [[], ['--user', 'root:wrong'], ['--user', 'web:pw']]) {
      expect(await runCommandInProcess([...save, ...user])).toMatchObject({ code: 1 })
      expect(existsSync(file)).toBe(false)
    }

    expect(await runCommandInProcess([...save, '--user', 'root:pw'])).toMatchObject({ code: 0 })
    expect(await keysIn(file)).toBe(1)
  })
})
