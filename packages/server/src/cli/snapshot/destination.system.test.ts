import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { emptyFolder } from '../../../test/fixtures/snapshots/empty-folder.ts'
import { savedByEtcd } from '../../../test/fixtures/snapshots/snapshot-files.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { readSnapshot } from '../../snapshots/read-snapshot.ts'
import type { Origin } from '../../snapshots/origin.ts'
import { writeSnapshot } from '../../snapshots/write-snapshot.ts'
import { checkReplaceable } from './destination.ts'

// `synod snapshot save` replaces only an earlier snapshot of the same history.
//
// `startedNode` gives a server with the real API, but with a fake replica. All such nodes have the same cluster ID, as
// does a cluster that has begun anew with the same settings.

async function run(node: OneNode, ...commands: readonly string[]): Promise<void> {
  for (const command of commands)
    expect(await runCommandInProcess([...command.split(' '), '--endpoints', node.url])).toMatchObject({ code: 0 })
}

async function save(node: OneNode, file: string): ReturnType<typeof runCommandInProcess> {
  return runCommandInProcess(['snapshot', 'save', file, '--endpoints', node.url])
}

async function expectRefusal(node: OneNode, file: string, reason: string): Promise<void> {
  const before = readFileSync(file)

  const { code, stderr } = await save(node, file)

  expect(stderr).toContain(reason)
  expect(stderr).toContain('Move it away, or choose another path')
  expect(code).toBe(1)
  expect(readFileSync(file).equals(before)).toBe(true)
  expect(readdirSync(dirname(file))).not.toContain('backup.db.part')
}

const newPath = (): string => join(emptyFolder(), 'backup.db')

test('an empty file and earlier snapshots are replaced, also after a compaction', async () => {
  const node = await startedNode()
  const file = newPath()
  writeFileSync(file, '')

  const steps = [['put a 1', 'put b 1', 'put c 1'], [], ['put a 2', 'del b'], ['compaction 6'], ['put d 1']]
  for (const commands of steps) {
    const previous = statSync(file).ino
    await run(node, ...commands)

    expect(await save(node, file)).toMatchObject({ code: 0 })
    expect(statSync(file).ino).not.toBe(previous)
  }
})

test.each([
  ['a key', Buffer.from('a private key'), 'not a complete snapshot'],
  ["the database of etcd's member", savedByEtcd.subarray(0, -32), 'not a complete snapshot'],
  ['another file with the size of a snapshot', Buffer.alloc(32, 's'), 'cannot be compared'],
])('%s is not replaced', async (_what, contents, reason) => {
  const file = newPath()
  writeFileSync(file, contents)

  await expectRefusal(await startedNode(), file, reason)
})

test('a link is not replaced', async () => {
  const node = await startedNode()
  const target = newPath()
  const link = newPath()
  await save(node, target)
  symlinkSync(target, link)

  await expectRefusal(node, link, 'a link or a special file')
})

test("a cluster that has begun anew does not replace the lost one's snapshot, even at a higher revision", async () => {
  const lost = await startedNode()
  const fresh = await startedNode()
  const file = newPath()
  await run(lost, 'put a 1', 'put b old')
  await save(lost, file)

  await expectRefusal(fresh, file, 'at revision 3, but the new one is only at revision 1')

  await run(fresh, 'put a 1', 'put b new', 'put c 1')
  await expectRefusal(fresh, file, 'differs at revision 3')
})

test.each<[Origin, string]>([
  [{ cluster: 'another' }, 'another cluster'],
  [{ generation: '1' }, 'a recovery'],
])('a snapshot with the same keys from %o is not replaced', async (origin, reason) => {
  const node = await startedNode()
  const file = newPath()
  writeSnapshot(node.etcd.member.store, file, origin)

  await expectRefusal(node, file, reason)
})

test("etcd's snapshot, which names no cluster, is replaced by one of the same history", async () => {
  const file = newPath()
  const freshFile = newPath()
  writeFileSync(file, savedByEtcd)
  const { machine } = await readSnapshot(file, { skipHashCheck: false, bumpRevision: 0 })
  writeSnapshot(machine.store, freshFile, { cluster: 'any' })

  expect(() => checkReplaceable(file, freshFile)).not.toThrow()
})
