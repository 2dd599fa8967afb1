import { cpSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import {
  insert,
  machine,
  numbersMachine,
  numbersOf,
  prepareCluster,
  range,
  snapshotsIn,
  withFileOperations,
  type Options,
} from '../../../test/fixtures/sqlite/numbers-cluster.ts'
import { crc32 } from '../../core/index.ts'
import { sqlite } from '../index.ts'

// Goal: after a restart, the database on disk fits the member's log. Method: members in this process, on real files.
//
// `start(name, among)` starts a member of a cluster whose members are the letters of `among`. It takes a snapshot every
// five entries. Its `machine` inserts each command, a number, into a table, and rejects negative ones.
// `numbersMachine(onApply)` is the same machine with a callback for each command that it applies.

test('the log is cut without a copy of the database, and a restart applies nothing again', async () => {
  const { root, start } = await prepareCluster()
  const first = await start('a', 'a')
  await insert(first, range(0, 20))
  await expect(first.propose(-1)).rejects.toMatchObject({ name: 'Rejected', message: 'negative' })
  await first.close()

  expect(snapshotsIn(join(root, 'a'))).toEqual([])
  const { ino, mode } = statSync(join(root, 'a', 'state.sqlite'))
  // Only its owner may access the database.
  expect(mode & 0o777).toBe(0o600)

  const applied: number[] = []
  const again = await start('a', 'a', { machine: numbersMachine((n) => applied.push(n)) })
  await again.propose(20)

  expect(await numbersOf(again)).toEqual(range(0, 21))
  expect(applied).toEqual([20])
  // The inode is the same, so the file has not been replaced with a copy.
  expect(statSync(join(root, 'a', 'state.sqlite')).ino).toBe(ino)
})

test('a restart skips the entries that are in both the log and the database', async () => {
  const { start } = await prepareCluster()
  const first = await start('a', 'a', { snapshotEntries: 1000 })
  await first.propose(1)
  await first.close()

  const again = await start('a', 'a', { snapshotEntries: 1000 })
  expect(await numbersOf(again)).toEqual([1])
  // A command that is applied twice would be dropped as a duplicate in its session, so the rows prove little. But an
  // entry that opens a session would open a second one.
  expect(again.metrics()).toMatchObject({ commands: 1, sessions: 1 })
})

test('a power loss that undoes every commit since the last sync loses and repeats nothing', async () => {
  const { root, start } = await prepareCluster()
  // Only the first two syncs complete. Each keeps a copy of the files, as a power loss would leave them.
  const names = ['state.sqlite', 'state.sqlite-wal']
  let syncs = 0
  const stalling = withFileOperations((files) => ({
    sync(done) {
      if (++syncs > 2) return
      for (const name of names) cpSync(join(root, 'a', name), join(root, 'synced', name))
      files.sync(done)
    },
  }))

  const first = await start('a', 'a', { machine: stalling })
  await insert(first, range(0, 40))
  await first.close()

  for (const name of names) cpSync(join(root, 'synced', name), join(root, 'a', name))
  const applied: number[] = []
  const again = await start('a', 'a', { machine: numbersMachine((n) => applied.push(n)) })

  expect(await numbersOf(again)).toEqual(range(0, 40))
  // The restart has replayed only the commands after the last sync, and each of them once.
  expect(applied[0]).toBeGreaterThan(0)
  expect(applied).toEqual(range(applied[0] ?? 0, 40))
})

test('a database without its journal, and a journal without its database, are refused', async () => {
  const { root, start } = await prepareCluster()
  const first = await start('a', 'a')
  await insert(first, range(0, 20))
  await first.close()

  cpSync(join(root, 'a', 'state.sqlite'), join(root, 'b', 'state.sqlite'))
  await expect(start('b', 'b')).rejects.toThrow('no "identity" file')

  rmSync(join(root, 'a', 'state.sqlite'))
  await expect(start('a', 'a')).rejects.toThrow('are missing or empty')
})

test('an error at startup has a code', async () => {
  const { start } = await prepareCluster()
  const first = await start('a', 'a')
  await insert(first, [1])

  await expect(start('a', 'a')).rejects.toMatchObject({ code: 'locked' })
  await first.close()

  const edited = sqlite({ migrations: ['CREATE TABLE u (n)'], apply: (_, n: number) => n })
  const withoutDatabase = { initial: () => 0, apply: () => 0 } as unknown as Options['machine']
  for (const other of [edited, withoutDatabase])
    await expect(start('a', 'a', { machine: other })).rejects.toMatchObject({ code: 'incompatible' })
})

test('PBFT is refused with the reason', () => {
  const options = { directory: folder(), isByzantine: true, checksum: crc32 }

  expect(() => machine.open(options)).toThrow('identical byte for byte')
})
