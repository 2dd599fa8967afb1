import { expect, test } from 'vitest'
import { bytes, isSnapshotDue, reclaimAll, StoreWithSnapshots } from '../../fixtures/member/store-with-snapshots.ts'

// A member writes a full snapshot first, and then _increments_, which hold only the changes since the last snapshot. It
// goes back to a full one when that is much smaller, or is needed. The file `snapshot-2-1` has the state at index 2 and
// term 1, and `increment-3-1-2-1` leads from there to the state at index 3 and term 1.

test('snapshots are incremental until the files are twice the size of a full one', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x'.repeat(100))
  member.takeSnapshotAt(1)
  expect(member.fileNames).toEqual(['snapshot-1-1'])

  member.put('key1', 'changed')
  member.takeSnapshotAt(2)
  expect(member.fileNames).toEqual(['increment-2-1-1-1', 'snapshot-1-1'])
  expect(member.restartAndLoad(2)).toMatchObject({ index: 2 })

  member.put('key2', 'changed')
  member.takeSnapshotAt(3)
  expect(member.fileNames).toEqual(['increment-2-1-1-1', 'increment-3-1-2-1', 'snapshot-1-1'])

  // A large increment and a compaction make the files more than twice as large as the state.
  const { store } = member.machine
  for (let i = 0; i < 150; i++) member.put('key3', 'y'.repeat(100))
  member.takeSnapshotAt(4)
  expect(member.fileNames).toHaveLength(4)

  member.compactHistory()
  member.takeSnapshotAt(5)
  expect(member.fileNames).toEqual(['snapshot-5-1'])
  expect(member.restartAndLoad(5)).toMatchObject({ index: 5 })
  expect(member.machine.store.revision).toBe(store.revision)
})

test('a peer that requests an incremental snapshot gets a full one', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('x')
  member.takeSnapshotAt(1)
  member.put('key1', 'changed')
  member.takeSnapshotAt(2)
  const { snapshots } = member
  expect(isSnapshotDue(snapshots, { entries: 0 })).toBe(false)

  // The peer is told that the snapshot is gone, and a full one becomes due although there are no new entries.
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  expect(snapshots.sent.splice(0)).toEqual([{ type: 'gone', index: 2, term: 1 }])
  expect(isSnapshotDue(snapshots, { entries: 0 })).toBe(true)

  member.takeSnapshotAt(2)
  expect(member.fileNames).toEqual(['snapshot-2-1'])
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  member.run()
  expect(snapshots.sent).toMatchObject([{ type: 'chunk', index: 2, offset: 0 }])
})

test('a store that is out of space keeps no tombstones for incremental snapshots', () => {
  const member = new StoreWithSnapshots()
  member.putHundredKeys('')
  member.takeSnapshotAt(1)

  // Delete all keys, which sort between "key" and "l". The store keeps a tombstone for each, because the next increment
  // must list the deletions.
  const { store } = member.machine
  store.apply({ type: 'deleteRange', key: bytes('key'), rangeEnd: bytes('l'), prevKv: false })
  member.compactHistory()
  expect(store.keys.size).toBe(100)

  // The NOSPACE alarm makes the store give up its tombstones, so the next snapshot must be a full one.
  const noSpace = 1
  const alarm = { type: 'alarm', alarm: noSpace, member: 1n, quotaBytes: 9 } as const
  store.apply({ ...alarm, on: true })
  reclaimAll(store)
  expect(store.keys.size).toBe(0)
  expect(store.sizeBytes).toBe(0)
  member.takeSnapshotAt(2)
  expect(member.fileNames).toEqual(['snapshot-2-1'])

  store.apply({ ...alarm, on: false })
  member.putHundredKeys('new')
  member.takeSnapshotAt(3)
  expect(member.fileNames).toEqual(['increment-3-1-2-1', 'snapshot-2-1'])
})

test('incremental snapshots continue if there is no space for a full one', () => {
  const member = new StoreWithSnapshots()
  const { faults } = member.disk
  member.putHundredKeys('x'.repeat(100))
  member.takeSnapshotAt(1)
  for (let i = 0; i < 300; i++) member.put('key1', 'y'.repeat(100))
  member.takeSnapshotAt(2)

  // After a compaction the next snapshot should be a full one, but the disk has only 5,000 bytes left.
  member.compactHistory()
  member.put('key1', 'changed')
  const usedBytes = [...member.disk.files.values()].reduce((sum, file) => sum + file.bytes.length, 0)
  faults.capacity = usedBytes + 5000

  // The attempt fails, and leaves no new file. After a pause of ten seconds, the member writes an increment instead.
  member.takeSnapshotAt(3)
  expect(member.fileNames).toEqual(['increment-2-1-1-1', 'snapshot-1-1'])
  member.run(10_000)
  member.takeSnapshotAt(3)
  expect(member.fileNames).toEqual(['increment-2-1-1-1', 'increment-3-1-2-1', 'snapshot-1-1'])

  // It tries a full snapshot again after ten minutes.
  faults.capacity = undefined
  member.run(600_000)
  member.takeSnapshotAt(4)
  expect(member.fileNames).toEqual(['snapshot-4-1'])
})
