import { expect, test } from 'vitest'
import { isSnapshotDue, snapshotAt, StoreWithSnapshots } from '../../fixtures/member/store-with-snapshots.ts'

// The journal must grow by a certain amount before the next snapshot is due. An incremental snapshot is cheap,
// so it is due much sooner than a full one. `isSnapshotDue` takes the growth of the log since the last snapshot.

// A snapshot is due when the journal has grown by 1/32 of the state's size. That amount is at most the limit `bytes`,
// here 4,000, and at least 1/16 of the limit. The rows show the minimum, 64,000 / 32, and the maximum.
test.for([
  { state: 10, journal: 250 },
  { state: 64_000, journal: 2000 },
  { state: 200_000, journal: 4000 },
])('a snapshot of $state bytes is due after about $journal bytes of journal', ({ state, journal }) => {
  const member = new StoreWithSnapshots()
  const snapshots = member.snapshotsWithLimits({ bytes: 4000 })

  member.put('key', 'v'.repeat(state))

  expect(isSnapshotDue(snapshots, { entries: 1, journalBytes: journal - 100 })).toBe(false)
  expect(isSnapshotDue(snapshots, { entries: 1, journalBytes: journal + 100 })).toBe(true)
})

test('while a peer may need full snapshots, the next is due when the journal grows by half the state', () => {
  const member = new StoreWithSnapshots()
  // With a limit of two entries, a single entry makes a snapshot due only by its size.
  member.snapshots = member.snapshotsWithLimits({ entries: 2, bytes: 4000 })
  const { snapshots } = member
  // Takes the snapshot at this log index, and waits until it is written.
  const take = (index: number): void => {
    snapshots.taker.take(snapshotAt(index))
    member.run()
  }

  // The state has 6,000 bytes. The first snapshot is a full one, and the second an increment.
  member.put('key', 'v'.repeat(6000))
  take(1)
  take(2)

  // Peer b asks for the snapshot at index 2. Peers can fetch only full snapshots, so the member takes that one again
  // in full. For the next 30 seconds, all its snapshots are full ones, in case the peer asks again.
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  take(2)

  // The next snapshot is due after about 6,000 / 2 bytes. Without the peer's request, it would be due after 250.
  expect(isSnapshotDue(snapshots, { entries: 1, journalBytes: 2900 })).toBe(false)
  expect(isSnapshotDue(snapshots, { entries: 1, journalBytes: 3100 })).toBe(true)
})
