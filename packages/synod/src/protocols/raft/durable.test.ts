import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { connectLogToSnapshot, restore } from './durable.ts'
import { membershipAt } from './log.ts'
import type { Durable, Entry } from './messages.ts'
import { initialState } from './state.ts'

// Goal: replaying a journal yields a log that this member really had. A segment's head is a checkpoint of the newest
// state, so records that were still queued for the disk follow a head that is newer than they are. Method: the tests
// restore such sequences, written as `headOf(currentTerm, lastIndex, lastTerm)` and
// `entries(currentTerm, prevIndex, prevTerm, termsOfEntries)`.

const members = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]

function command(term: number, sequence: number): Entry {
  return { term, command: { origin: 'a', sequence, checksum: 0, bytes: new Uint8Array(0) } }
}

function replay(...records: Durable[]): { compacted: unknown; terms: readonly number[]; repair: unknown } {
  const state = initialState()
  for (const record of records) restore(state, record)
  return { compacted: state.compacted, terms: state.log.map(({ term }) => term), repair: state.repair }
}

const hardState = (currentTerm: number) => ({ currentTerm, votedFor: undefined })
const headOf = (currentTerm: number, index: number, term: number): Durable => ({
  type: 'checkpoint',
  ...hardState(currentTerm),
  last: { index, term },
  snapshot: undefined,
  memberships: members,
  repair: undefined,
})
const entries = (currentTerm: number, prevIndex: number, prevTerm: number, terms: readonly number[]): Durable => ({
  type: 'entries',
  ...hardState(currentTerm),
  prevIndex,
  prevTerm,
  entries: terms.map((term, i) => command(term, prevIndex + i)),
})

const notedRepair = {
  through: 0,
  bounded: true,
  hardState: true,
  term: 1,
  noted: true,
  awaiting: [],
  told: [],
  known: [],
  committed: 0,
}

test('queued entries that a newer leader replaced before the head was written are ignored', () => {
  const emptyAfterHead = { compacted: { index: 58, term: 3 }, terms: [], repair: undefined }

  expect(replay(headOf(3, 58, 3), entries(2, 58, 2, [2]), entries(2, 59, 2, [2]))).toEqual(emptyAfterHead)
  expect(replay(headOf(3, 58, 3), entries(2, 58, 2, [2]), entries(3, 57, 2, [3, 3]))).toEqual({
    compacted: { index: 57, term: 2 },
    terms: [3, 3],
    repair: undefined,
  })
})

test('they are also ignored if their replacement has an older term, as in Figure 8', () => {
  const head = headOf(6, 10, 4)

  expect(replay(head, entries(5, 10, 5, [5]), entries(6, 10, 4, [6]))).toEqual({
    compacted: { index: 10, term: 4 },
    terms: [6],
    repair: undefined,
  })
})

test('queued entries from before the head are restored, with the entries that follow them', () => {
  expect(replay(headOf(3, 60, 3), entries(2, 57, 2, [2, 2]), entries(3, 59, 2, [3]))).toEqual({
    compacted: { index: 57, term: 2 },
    terms: [2, 2, 3],
    repair: undefined,
  })
})

test('queued entries that are still in the log are restored if the earlier segments exist too', () => {
  expect(replay(headOf(2, 58, 2), headOf(3, 60, 3), entries(2, 58, 2, [2]), entries(3, 59, 2, [3]))).toEqual({
    compacted: { index: 58, term: 2 },
    terms: [2, 3],
    repair: undefined,
  })
})

test("entries of the head's own term that do not attach are reported as damage", () => {
  expect(() => replay(headOf(3, 58, 3), entries(3, 60, 3, [3]))).toThrow('entries after 60 attach to the log')
})

test('a log that is rebuilt from index 1 begins with the membership in its first entry', () => {
  const first = simpleMembership(['a', 'b', 'c'])
  const newest = simpleMembership(['a', 'b', 'c', 'd'])
  const both = [first, newest].map((membership): Entry => ({ term: 1, membership }))
  const fromTheFirst: Durable = { type: 'entries', ...hardState(1), prevIndex: 0, prevTerm: 0, entries: both }
  const last = { index: 2, term: 1 }

  const state = initialState()
  for (const record of [
    {
      ...headOf(1, 0, 0),
      memberships: [{ index: 0, membership: newest }],
      repair: { ...notedRepair, through: 2 },
    } as Durable,
    fromTheFirst,
    { type: 'repaired', ...hardState(1), last, snapshot: undefined },
  ] as const)
    restore(state, record)

  // The next start decides both entries again. d must not look like a member that the first entry removes.
  expect(state).toMatchObject({ repair: undefined, commitIndex: 0 })
  expect(membershipAt(state, 0)).toEqual(first)
})

test("a log that begins before its segment's head begins with the membership of its snapshot", () => {
  const before = simpleMembership(['a', 'b', 'c'])
  const joint = { ...simpleMembership(['a', 'd', 'e']), outgoing: before.voters }
  const left = simpleMembership(['a', 'd', 'e'])
  const changes: Entry[] = [command(2, 5), { term: 2, membership: joint }, { term: 2, membership: left }]

  const membershipsWithSnapshot = (index: number, membership: Membership): unknown => {
    const state = initialState()
    restore(state, { ...headOf(2, 8, 2), memberships: [{ index: 8, membership: left }] } as Durable)
    restore(state, { type: 'entries', ...hardState(2), prevIndex: 5, prevTerm: 2, entries: changes })
    const snapshot = { index, term: 2, membership }
    restore(state, { type: 'snapshot', ...hardState(2), snapshot, through: { index: 5, term: 2 } })
    // Until the engine starts, members that were added later must not look like initial members.
    expect(membershipAt(state, state.commitIndex)).toEqual(simpleMembership([]))

    connectLogToSnapshot(state)
    return state.memberships
  }

  const later = [
    { index: 7, membership: joint },
    { index: 8, membership: left },
  ]
  expect(membershipsWithSnapshot(6, before)).toEqual([{ index: 0, membership: before }, ...later])

  // With a snapshot after the change, the membership before it is neither needed nor known.
  expect(membershipsWithSnapshot(8, left)).toEqual([{ index: 0, membership: simpleMembership([]) }, ...later])
})

test('a log that was rebuilt after the loss of its snapshot has its own memberships, not those of the lost log', () => {
  const old = { index: 2, term: 1, membership: simpleMembership(['a', 'b', 'c']) }
  const later = { index: 5, term: 1, membership: simpleMembership(['a', 'b', 'c', 'd']) }
  const state = initialState()
  const newest = simpleMembership(['a', 'b', 'c', 'd', 'e'])
  const change: Entry = { term: 1, membership: newest }
  const repair = { ...notedRepair, through: 6 }

  for (const record of [
    headOf(1, 0, 0),
    entries(1, 0, 0, [1, 1, 1, 1, 1]),
    { type: 'snapshot', ...hardState(1), snapshot: later, through: { index: 5, term: 1 } },
    { type: 'entries', ...hardState(1), prevIndex: 5, prevTerm: 1, entries: [change] },
    // The snapshot was unreadable. The member started with an empty log, and its leader sent an older snapshot.
    { ...headOf(1, 0, 0), memberships: [{ index: 0, membership: newest }], repair },
    { type: 'snapshot', ...hardState(1), snapshot: old, through: { index: 2, term: 1 } },
    entries(1, 2, 1, [1]),
  ] as const)
    restore(state, record)

  expect(state.memberships).toEqual([{ index: 2, membership: old.membership }])
  expect(state).toMatchObject({ compacted: { index: 2 }, snapshot: { index: 2 }, repair: { through: 6 } })
})
