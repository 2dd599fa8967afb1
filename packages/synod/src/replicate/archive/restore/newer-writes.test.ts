import { expect, test } from 'vitest'
import { WrittenLineage } from '../../../../test/fixtures/replicate/written-lineage.ts'
import { newerWritesIn, type BackupHead } from './newer-writes.ts'

// Goal: a recovery from a backup is allowed only if it has the archive's newest writes.
// Method: a lineage in memory, whose last write is at index 7, where the state has had 5 commands.

function lineageUpTo7(): WrittenLineage {
  const lineage = new WrittenLineage()
  lineage.snapshot(2)
  lineage.writeAt(7)
  lineage.segment(2, 7)
  return lineage
}

function backupOf({ name }: WrittenLineage, index: number, state: Partial<BackupHead> = {}): BackupHead {
  return { archiveLineage: { name, origin: `backup at ${index}` }, commands: 5, ...state }
}

test('a backup from the end of the archive, or from after it, loses nothing', async () => {
  const lineage = lineageUpTo7()

  expect(await newerWritesIn(lineage.store, backupOf(lineage, 7), {})).toBeUndefined()
  expect(await newerWritesIn(lineage.store, backupOf(lineage, 9, { commands: 8 }), {})).toBeUndefined()
})

test.each<[string, number, Partial<BackupHead>]>([
  ['an earlier index', 6, {}],
  ['a later index, but fewer commands', 9, { commands: 4 }],
  ['a later index, but another last command', 9, { lastRun: 2 ** 40 }],
])('a backup with %s lacks writes', async (_, index, state) => {
  const lineage = lineageUpTo7()

  const newerWrites = await newerWritesIn(lineage.store, backupOf(lineage, index, state), {})

  expect(newerWrites).toContain(`has newer writes (lineage ${lineage.name}, last written at 2027-01-02T00:00:07`)
})

test('another lineage counts only if it was written later', async () => {
  const lineage = lineageUpTo7()
  const other = new WrittenLineage(lineage.store, 1)

  other.snapshot(3)
  expect(await newerWritesIn(lineage.store, backupOf(lineage, 7), {})).toBeUndefined()

  other.segment(3, 8)
  expect(await newerWritesIn(lineage.store, backupOf(lineage, 9, { commands: 8 }), {})).toContain(other.name)
})

test('a backup that is ahead of its own lineage is not steered to another history', async () => {
  const lineage = lineageUpTo7()
  const abandoned = new WrittenLineage(lineage.store, 1)
  abandoned.snapshot(8)

  const refusal = await newerWritesIn(lineage.store, backupOf(lineage, 9, { commands: 8 }), {})

  expect(refusal).toContain(`all writes of its own lineage, ${lineage.name}, and may be the only copy`)
  expect(refusal).not.toContain('restore: {')
})

test('data of unknown origin is allowed only over an empty archive', async () => {
  expect(await newerWritesIn(new WrittenLineage().store, undefined, {})).toBeUndefined()
  expect(await newerWritesIn(lineageUpTo7().store, { commands: 100 }, {})).toContain('may be newer')
})
