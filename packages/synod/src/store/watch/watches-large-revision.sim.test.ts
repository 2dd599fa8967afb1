import { expect, test } from 'vitest'
import { ReplicatedStore } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { compact, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'
import {
  catchUpAndExpectAllEvents,
  RecordingReader,
  WatchedMember,
  watchRequest,
} from '../../../test/fixtures/store/watched-member.ts'
import { Watches } from './watches.ts'

// A revision with very many changes is read from the history in several steps, but is delivered in one batch or not at
// all. `watches.work()` does one step, and returns true if more remains.
//
// A watch's `reader` records the events that it has `received`, and the size of each batch in `batches`. If the watch
// ends because its events were compacted, `reader.oldest` is the oldest revision that can still be watched.

/** A step reads 4,096 changes, so a revision that deletes this many keys takes more than two steps. */
const keyCount = 8500

/** A watch has started to read such a revision. */
function inLargeRevision(): { member: WatchedMember; reader: RecordingReader } {
  const member = new WatchedMember()
  for (let i = 10_000; i < 10_000 + keyCount; i++) member.apply(put(`1${i}`))
  // All keys begin with '1', so this deletion of the range from '1' to '2' removes them in one revision.
  member.apply(remove('1', '2'))
  const reader = member.watch('1', { rangeEnd: '2', from: member.store.revision })

  const hasMoreWork = member.watches.work()
  expect(hasMoreWork).toBe(true)
  expect(reader.batches, 'after one step').toEqual([])
  member.watches.work()
  expect(reader.batches, 'after two steps').toEqual([])
  return { member, reader }
}

test('a large revision is read in steps and delivered at once', () => {
  const { member, reader } = inLargeRevision()
  catchUpAndExpectAllEvents(member)
  expect(reader.batches).toEqual([keyCount])
})

test.each<[string, (member: WatchedMember) => void]>([
  ['another watch begins', (member) => member.watch('1', { rangeEnd: '2', from: member.store.revision })],
  ['a snapshot arrives', (member) => member.reconnect({ bySnapshot: true })],
  ['its reader pauses', (member) => member.pauseReader(0)],
  ['a key changes', (member) => member.apply(put('1'))],
  ['the store is compacted', (member) => member.apply(compact(member.store.revision))],
])('no event is lost if %s in the middle of a large revision', (_, happen) => {
  const { member, reader } = inLargeRevision()

  happen(member)
  member.deliverAll()

  catchUpAndExpectAllEvents(member)
  expect(reader.oldest, 'the watch has not ended because of a compaction').toBeUndefined()
  expect(member.store.log.pinned, 'the watch no longer keeps history from being freed').toBe(false)
})

// One revision deletes 3,000 keys and puts one. The store is compacted at that revision, and a watch then starts there.
//
// - `pages`: how much of the history is freed before the watch starts. It has 6,001 changes, and a page has up to
//   1,024 of them. So 4 pages end among the deletions, and 99 are more than all.
// - `isRestored`: the watch runs on a copy of the store, which was loaded from a snapshot.
// - `isUpgraded`: that snapshot has the new format. The old one omits the deletions of the compacted revision.
// - `events`: how many events the watch must receive.
test.for([
  { state: 'not reclaimed', pages: 0, events: 3001 },
  { state: 'reclaimed in part', pages: 4, events: 3001 },
  { state: 'reclaimed', pages: 99, events: 3001 },
  { state: 'read from a snapshot', pages: 99, isRestored: true, isUpgraded: true, events: 3001 },
  { state: 'read from a snapshot in the old format', pages: 0, isRestored: true, events: 0 },
])(
  'a compacted revision that is $state is delivered completely or not at all',
  ({ pages, isRestored, isUpgraded, events }) => {
    const { store } = new ReplicatedStore()
    if (isUpgraded === true) store.apply({ type: 'upgrade' })
    for (let i = 0; i < 3000; i++) store.apply(put(`a${i}`))
    store.apply(txn([remove('a', 'b'), put('b')]))
    const { revision } = store
    store.apply(compact(revision))
    store.reclaim(pages)

    const watched = isRestored === true ? restored(snapshotOf(store)) : store
    // The callback would schedule `work`, but the test calls that itself.
    const watches = new Watches(watched, () => {})
    const reader = new RecordingReader()
    watches.add(watchRequest('a', { rangeEnd: 'c', from: revision }), reader)

    while (watches.work()) continue

    expect(reader.received).toHaveLength(events)
    // A watch that cannot get all events gets none, and ends.
    expect(reader.oldest).toBe(events > 0 ? undefined : revision + 1)
  },
)
