import { expect, test } from 'vitest'
import { SnapshotFiles } from './snapshot-files.ts'

// `SnapshotFiles` finds the files that make up the state at a log position: a whole snapshot, and then incremental
// ones. The file `snapshot-10-1` has the whole state at index 10 and term 1. The file `increment-30-2-20-1` leads to
// the state at index 30 and term 2, from its base at index 20 and term 1.

test("a snapshot's files are found in reading order, past an incremental one whose base is missing", () => {
  const files = new SnapshotFiles()
  files.add(['increment-30-2-25-2', 'increment-30-2-20-1', 'increment-20-1-10-1', 'snapshot-10-1', 'snapshot-5-1'])

  expect(files.of({ index: 30, term: 2 })).toEqual(['snapshot-10-1', 'increment-20-1-10-1', 'increment-30-2-20-1'])
  expect(files.of({ index: 30, term: 1 })).toBeUndefined()

  files.delete('snapshot-10-1')
  expect(files.of({ index: 30, term: 2 })).toBeUndefined()
})

test('a gap is reported at the oldest file that is left', () => {
  const files = new SnapshotFiles()
  files.add(['increment-30-2-20-1', 'increment-20-1-10-1', 'snapshot-10-1'])
  expect(files.describeGap({ index: 30, term: 2 })).toBeUndefined()

  files.delete('snapshot-10-1')
  expect(files.describeGap({ index: 30, term: 2 })).toBe('the file that precedes increment-20-1-10-1 is missing')
})

test('a deleted incremental snapshot is forgotten, and another one for the same state is kept', () => {
  const files = new SnapshotFiles()
  // One file is added twice, and a single deletion must still remove it.
  files.add(['snapshot-5-1', 'snapshot-10-1', 'increment-20-1-10-1', 'increment-20-1-5-1', 'increment-20-1-10-1'])

  files.delete('increment-20-1-10-1')
  expect(files.of({ index: 20, term: 1 })).toEqual(['snapshot-5-1', 'increment-20-1-5-1'])
})

test('`clear` forgets incremental snapshots too', () => {
  const files = new SnapshotFiles()
  files.add(['snapshot-5-1', 'increment-20-1-5-1'])

  files.clear()
  // With the base back, only the incremental snapshot is missing.
  files.add(['snapshot-5-1'])
  expect(files.of({ index: 20, term: 1 })).toBeUndefined()
})
