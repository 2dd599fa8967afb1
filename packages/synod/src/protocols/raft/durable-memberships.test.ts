import { describe, expect, test } from 'vitest'
import { at, commandEntry, entries, hardState, head } from '../../../test/fixtures/raft/journal-records.ts'
import { simpleMembership } from '../../core/index.ts'
import { connectLogToSnapshot, restore } from './durable.ts'
import { membershipAt } from './log.ts'
import type { Entry } from './messages.ts'
import { initialState } from './state.ts'

// Replaying a journal yields the memberships that belong to the restored log. `state.memberships` lists each with the
// index of its entry, where index 0 stands for the start of the log.
//
// The tests restore hand-written records. A _head_ is the checkpoint that begins a journal segment, and says where the
// log ended. `at(index, term)` is an entry's position, and `hardState(term)` is the term and vote that every record
// has. A `snapshot` record also discards the log up to its position `through`.

/**
 * The state of a _repair_, which a member records once it has found that its log is lost. It has to get the entries up
 * to `through` again. The other fields do not matter here: they say that it still knows its term and vote, and waits
 * for no peer's report.
 */
const repairThrough = (through: number) => ({
  through,
  bounded: true,
  hardState: true,
  term: 1,
  noted: true,
  awaiting: [],
  told: [],
  known: [],
  committed: 0,
})

test('a log that is rebuilt from index 1 begins with the membership in its first entry', () => {
  const first = simpleMembership(['a', 'b', 'c'])
  const newest = simpleMembership(['a', 'b', 'c', 'd'])
  const both = [first, newest].map((membership): Entry => ({ term: 1, membership }))

  const state = initialState()
  for (const record of [
    // The member has lost its log of two entries, and remembers only the newest membership.
    {
      ...head({ inTerm: 1, last: at(0, 0) }),
      memberships: [{ index: 0, membership: newest }],
      repair: repairThrough(2),
    },
    // It gets both entries again, which ends the repair.
    { type: 'entries', ...hardState(1), prevIndex: 0, prevTerm: 0, entries: both },
    { type: 'repaired', ...hardState(1), last: at(2, 1), snapshot: undefined },
  ] as const)
    restore(state, record)

  // The commit index is 0, so the next start applies both entries again. If the log still began with the newest
  // membership, entry 1 would then seem to remove d.
  expect(state).toMatchObject({ repair: undefined, commitIndex: 0 })
  expect(membershipAt(state, 0)).toEqual(first)
})

describe("a log that begins before its segment's head", () => {
  // The entries 6 to 8 were still queued for the disk when the head was written, so they follow it in the journal:
  //
  //   index       6        7      8
  //   entry       command  joint  final
  //
  // Entries 7 and 8 replace b and c with d and e, by joint consensus. The head knows only the final membership. So only
  // a snapshot can tell which one was in effect before entry 7.
  const before = simpleMembership(['a', 'b', 'c'])
  const joint = { ...simpleMembership(['a', 'd', 'e']), outgoing: before.voters }
  const final = simpleMembership(['a', 'd', 'e'])
  const queued: Entry[] = [commandEntry(2, 5), { term: 2, membership: joint }, { term: 2, membership: final }]
  const newHead = { ...head({ inTerm: 2, last: at(8, 2) }), memberships: [{ index: 8, membership: final }] }
  const inQueuedEntries = [
    { index: 7, membership: joint },
    { index: 8, membership: final },
  ]
  // An unknown membership is represented by an empty one.
  const unknown = simpleMembership([])

  test.each([
    {
      title: 'begins with the membership of a snapshot from before the change',
      snapshot: { index: 6, term: 2, membership: before },
      first: before,
    },
    {
      title: 'neither knows nor needs its first membership if the snapshot is from after the change',
      snapshot: { index: 8, term: 2, membership: final },
      first: unknown,
    },
  ])('$title', ({ snapshot, first }) => {
    const state = initialState()
    restore(state, newHead)
    restore(state, { type: 'entries', ...hardState(2), prevIndex: 5, prevTerm: 2, entries: queued })
    restore(state, { type: 'snapshot', ...hardState(2), snapshot, through: at(5, 2) })
    // So far, the membership at the start of the log is unknown. It would be wrong to use the head's membership there,
    // because d and e would then seem to have been members from the start.
    expect(membershipAt(state, state.commitIndex)).toEqual(unknown)

    // The engine calls this after the last record. It takes the first membership from the snapshot, if that fits.
    connectLogToSnapshot(state)

    expect(state.memberships).toEqual([{ index: 0, membership: first }, ...inQueuedEntries])
  })
})

test('a log that was rebuilt after the loss of its snapshot has its own memberships, not those of the lost log', () => {
  const olderSnapshot = { index: 2, term: 1, membership: simpleMembership(['a', 'b', 'c']) }
  const lostSnapshot = { index: 5, term: 1, membership: simpleMembership(['a', 'b', 'c', 'd']) }
  const newest = simpleMembership(['a', 'b', 'c', 'd', 'e'])
  const change: Entry = { term: 1, membership: newest }
  const emptyLog = head({ inTerm: 1, last: at(0, 0) })

  const state = initialState()
  for (const record of [
    // The first log has five entries, a snapshot of them, and a membership change at index 6.
    emptyLog,
    entries({ inTerm: 1, after: at(0, 0), terms: [1, 1, 1, 1, 1] }),
    { type: 'snapshot', ...hardState(1), snapshot: lostSnapshot, through: at(5, 1) },
    { type: 'entries', ...hardState(1), prevIndex: 5, prevTerm: 1, entries: [change] },
    // The snapshot was unreadable. The member started with an empty log, and its leader sent an older snapshot.
    { ...emptyLog, memberships: [{ index: 0, membership: newest }], repair: repairThrough(6) },
    { type: 'snapshot', ...hardState(1), snapshot: olderSnapshot, through: at(2, 1) },
    entries({ inTerm: 1, after: at(2, 1), terms: [1] }),
  ] as const)
    restore(state, record)

  expect(state.memberships).toEqual([{ index: 2, membership: olderSnapshot.membership }])
  expect(state).toMatchObject({ compacted: { index: 2 }, snapshot: { index: 2 }, repair: { through: 6 } })
})

test('a log that was rebuilt after the loss of a snapshot that had compacted nothing needs no second repair', () => {
  const lostSnapshot = { index: 2, term: 1, membership: simpleMembership(['a', 'b', 'c']) }
  const emptyLog = head({ inTerm: 1, last: at(0, 0) })

  const state = initialState()
  for (const record of [
    // The first log has two entries, which it keeps beside their snapshot.
    emptyLog,
    entries({ inTerm: 1, after: at(0, 0), terms: [1, 1] }),
    { type: 'snapshot', ...hardState(1), snapshot: lostSnapshot, through: at(0, 0) },
    // The snapshot was unreadable. The member got the entries again, and recorded its progress between the two.
    { ...emptyLog, repair: repairThrough(2) },
    entries({ inTerm: 1, after: at(0, 0), terms: [1] }),
    { type: 'repairing', ...hardState(1), repair: repairThrough(2) },
    entries({ inTerm: 1, after: at(1, 1), terms: [1] }),
    { type: 'repaired', ...hardState(1), last: at(2, 1), snapshot: undefined },
  ] as const)
    restore(state, record)
  connectLogToSnapshot(state)

  expect(state).toMatchObject({ repair: undefined, snapshot: undefined, compacted: { index: 0 } })
  expect(state.log).toHaveLength(2)
})
