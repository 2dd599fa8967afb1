import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { connectLogToSnapshot, restore } from './durable.ts'
import { membershipAt } from './log.ts'
import type { Durable, Entry } from './messages.ts'
import { initialState } from './state.ts'

// Goal: replaying a journal yields a log that this member really had. Method: the tests restore hand-written records.
//
// A journal consists of segments, and old ones are deleted. So each segment begins with a _head_: a checkpoint that
// says where the log ended. The head describes the state in memory. Records that were still queued for the disk at that
// time follow the head, although they are older. Such entries may even have been replaced by then.
//
// In the restored state, `compacted` is the entry after which the log begins, and `repair` is set if records were lost.
// `memberships` lists each membership with the index of its entry, where index 0 stands for the start of the log.

const members = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]

function command(term: number, sequence: number): Entry {
  return { term, command: { origin: 'a', sequence, checksum: 0, bytes: new Uint8Array(0) } }
}

/** Restores the records, and returns where the log begins, the terms of its entries, and any repair. */
function replay(...records: Durable[]): { compacted: unknown; terms: readonly number[]; repair: unknown } {
  const state = initialState()
  for (const record of records) restore(state, record)
  return { compacted: state.compacted, terms: state.log.map(({ term }) => term), repair: state.repair }
}

interface Position {
  readonly index: number
  readonly term: number
}

const at = (index: number, term: number): Position => ({ index, term })
/** Every record carries the member's term and vote. */
const hardState = (currentTerm: number) => ({ currentTerm, votedFor: undefined })

/** A head that was written in the term `inTerm`, when the log ended with the entry `last`. */
const head = ({ inTerm, last }: { inTerm: number; last: Position }): Durable => ({
  type: 'checkpoint',
  ...hardState(inTerm),
  last,
  snapshot: undefined,
  memberships: members,
  repair: undefined,
})

/** A record that was written in the term `inTerm`. It appends one entry for each of the `terms`. */
const entries = ({ inTerm, after, terms }: { inTerm: number; after: Position; terms: readonly number[] }): Durable => ({
  type: 'entries',
  ...hardState(inTerm),
  prevIndex: after.index,
  prevTerm: after.term,
  entries: terms.map((term, i) => command(term, after.index + i)),
})

/** The repair of a member that knows that it has lost its log, which reached the index `through`. */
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

test('queued entries that a newer leader replaced before the head was written are ignored', () => {
  // The head says that entry 58 has term 3. The queued records continue from an entry 58 of term 2.
  const newHead = head({ inTerm: 3, last: at(58, 3) })
  const replaced59 = entries({ inTerm: 2, after: at(58, 2), terms: [2] })
  const replaced60 = entries({ inTerm: 2, after: at(59, 2), terms: [2] })
  expect(replay(newHead, replaced59, replaced60)).toEqual({ compacted: at(58, 3), terms: [], repair: undefined })

  // The newer leader's own entries 58 and 59 are restored.
  const replacement = entries({ inTerm: 3, after: at(57, 2), terms: [3, 3] })
  expect(replay(newHead, replaced59, replacement)).toEqual({ compacted: at(57, 2), terms: [3, 3], repair: undefined })
})

test('they are also ignored if their replacement has an older term, as in Figure 8', () => {
  // As in that figure of the Raft paper, the leader of term 6 has replaced an entry 10 of term 5 with one of term 4.
  const restored = replay(
    head({ inTerm: 6, last: at(10, 4) }),
    entries({ inTerm: 5, after: at(10, 5), terms: [5] }),
    entries({ inTerm: 6, after: at(10, 4), terms: [6] }),
  )

  expect(restored).toEqual({ compacted: at(10, 4), terms: [6], repair: undefined })
})

test('queued entries from before the head are restored, with the entries that follow them', () => {
  const restored = replay(
    head({ inTerm: 3, last: at(60, 3) }),
    entries({ inTerm: 2, after: at(57, 2), terms: [2, 2] }),
    entries({ inTerm: 3, after: at(59, 2), terms: [3] }),
  )

  expect(restored).toEqual({ compacted: at(57, 2), terms: [2, 2, 3], repair: undefined })
})

test('queued entries that are still in the log are restored if the earlier segments exist too', () => {
  const restored = replay(
    head({ inTerm: 2, last: at(58, 2) }),
    head({ inTerm: 3, last: at(60, 3) }),
    entries({ inTerm: 2, after: at(58, 2), terms: [2] }),
    entries({ inTerm: 3, after: at(59, 2), terms: [3] }),
  )

  expect(restored).toEqual({ compacted: at(58, 2), terms: [2, 3], repair: undefined })
})

test("entries of the head's own term that do not attach are reported as damage", () => {
  // The entries 59 and 60 are missing, and no newer leader explains that.
  const records = [head({ inTerm: 3, last: at(58, 3) }), entries({ inTerm: 3, after: at(60, 3), terms: [3] })]

  expect(() => replay(...records)).toThrow('entries after 60 attach to the log')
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
    } as Durable,
    // It gets both entries again, which ends the repair.
    { type: 'entries', ...hardState(1), prevIndex: 0, prevTerm: 0, entries: both },
    { type: 'repaired', ...hardState(1), last: at(2, 1), snapshot: undefined },
  ] as const)
    restore(state, record)

  // The next start decides both entries again. If the log began with the newest membership, entry 1 would seem to
  // remove d.
  expect(state).toMatchObject({ repair: undefined, commitIndex: 0 })
  expect(membershipAt(state, 0)).toEqual(first)
})

test("a log that begins before its segment's head begins with the membership of its snapshot", () => {
  // The entries 6 to 8 are a command and a change of the voters, in two steps. The head knows only the final
  // membership.
  const before = simpleMembership(['a', 'b', 'c'])
  const joint = { ...simpleMembership(['a', 'd', 'e']), outgoing: before.voters }
  const final = simpleMembership(['a', 'd', 'e'])
  const queued: Entry[] = [command(2, 5), { term: 2, membership: joint }, { term: 2, membership: final }]
  const newHead = { ...head({ inTerm: 2, last: at(8, 2) }), memberships: [{ index: 8, membership: final }] } as Durable
  const unknown = simpleMembership([])

  const membershipsWithSnapshot = (index: number, membership: Membership): unknown => {
    const state = initialState()
    restore(state, newHead)
    restore(state, { type: 'entries', ...hardState(2), prevIndex: 5, prevTerm: 2, entries: queued })
    const snapshot = { index, term: 2, membership }
    restore(state, { type: 'snapshot', ...hardState(2), snapshot, through: at(5, 2) })
    // So far, the membership at the start of the log is unknown. With the head's, d and e would seem initial members.
    expect(membershipAt(state, state.commitIndex)).toEqual(unknown)

    // The engine does this when it starts.
    connectLogToSnapshot(state)
    return state.memberships
  }

  const later = [
    { index: 7, membership: joint },
    { index: 8, membership: final },
  ]
  expect(membershipsWithSnapshot(6, before)).toEqual([{ index: 0, membership: before }, ...later])

  // With a snapshot after the change, the membership before it is neither needed nor known.
  expect(membershipsWithSnapshot(8, final)).toEqual([{ index: 0, membership: unknown }, ...later])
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
    { ...emptyLog, memberships: [{ index: 0, membership: newest }], repair: repairThrough(6) } as Durable,
    { type: 'snapshot', ...hardState(1), snapshot: olderSnapshot, through: at(2, 1) },
    entries({ inTerm: 1, after: at(2, 1), terms: [1] }),
  ] as const)
    restore(state, record)

  expect(state.memberships).toEqual([{ index: 2, membership: olderSnapshot.membership }])
  expect(state).toMatchObject({ compacted: { index: 2 }, snapshot: { index: 2 }, repair: { through: 6 } })
})
