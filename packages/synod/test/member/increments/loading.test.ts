import { expect, test } from 'vitest'
import { bytes, silent, snapshotAt, StoreWithSnapshots } from '../../fixtures/member/store-with-snapshots.ts'

// An incremental snapshot holds only the changes since an earlier snapshot, its _base_, and is loaded only on top of
// that. The file `snapshot-2-1` has the state at index 2 and term 1, and `increment-3-1-2-1` leads from there to the
// state at index 3 and term 1.
//
// Each test puts a hundred keys and takes a full snapshot. It then changes one key, so the next snapshot is
// incremental. `restartAndLoad(index)` returns the ID of the loaded snapshot, or an error. `run` completes the disk's
// operations, whose callback is `silent`.

test('the base of an incremental snapshot is kept when the engine relies on a newer one from a peer', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x')
  member.takeSnapshotAt(1)

  // Pretend that a peer's snapshot at index 2 has arrived, but is not loaded. `clear` deletes the files that it makes
  // obsolete. It must spare `snapshot-1-1`, on which this member's next snapshot will be based.
  member.snapshots.store.files.add(['snapshot-2-1'])
  member.snapshots.store.clear(snapshotAt(2))

  member.put('key1', 'changed')
  member.takeSnapshotAt(3)
  expect(member.fileNames).toEqual(['increment-3-1-1-1', 'snapshot-1-1'])
  const outcome = member.restartAndLoad(3)
  expect(outcome).toMatchObject({ index: 3 })
})

test('an incremental snapshot cannot be loaded without its base', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x')
  member.takeSnapshotAt(1)
  member.put('key1', 'changed')
  member.takeSnapshotAt(2)

  member.disk.remove('snapshot-1-1', silent)
  member.run()

  const outcome = member.restartAndLoad(2)
  expect(outcome).toMatchObject({ code: 'not-found' })
})

test('after a crash, an incremental snapshot without its base does not hide a usable one', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x')
  member.takeSnapshotAt(9)
  member.put('key1', 'changed')
  member.takeSnapshotAt(12)

  // A crash has left a second file for index 12, whose base is gone. Its name sorts first, so it is tried first.
  const { disk } = member
  disk.write('increment-12-1-10-1', 0, bytes('of the snapshot at 10, which is gone'))
  expect(member.fileNames).toEqual(['increment-12-1-10-1', 'increment-12-1-9-1', 'snapshot-9-1'])

  const outcome = member.restartAndLoad(12)
  expect(outcome).toMatchObject({ index: 12 })
})

test('an incremental snapshot of a different state is rejected', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x')
  member.takeSnapshotAt(1)
  for (const index of [2, 3, 4]) {
    member.put('key1', `${index}`)
    member.takeSnapshotAt(index)
  }

  // Overwrite the increment from 1 to 2 with the one from 2 to 3, and rename the last one to follow it. The names still
  // form a chain, 1 → 2 → 4, but the changes from 1 to 2 are missing.
  member.disk.rename('increment-3-1-2-1', 'increment-2-1-1-1', silent)
  member.disk.rename('increment-4-1-3-1', 'increment-4-1-2-1', silent)
  member.run()

  const outcome = member.restartAndLoad(4)
  expect(outcome).toMatchObject({ message: 'increment-2-1-1-1: its contents do not match its name' })
})
