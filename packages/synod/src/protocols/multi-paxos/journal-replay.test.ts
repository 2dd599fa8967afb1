import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { electorateAt } from './configuration.ts'
import { initialState } from './state.ts'
import { digestOf, fold, loseRecords, restore } from './durable.ts'
import type { Durable } from './messages.ts'
import { MultiPaxos } from './multi-paxos.ts'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a member's state is right after unusual sequences of journal records. The tests apply records with `fold`, as a
// running member does, or with `restore`, as at startup.
//
// - The journal consists of segments. A segment's _head_ is a `checkpoint` record, whose `last` is the log's last slot.
// - A `snapshot` record allows the log to be dropped up to its `through`. `state.compacted` is the last dropped slot.
// - `state.claimed` is the last decided slot according to the records.
// - A member that has lost records is _under repair_ until its peers have restored them. `state.repair` is set
//   meanwhile, and a `repaired` record ends the repair.

const membership = simpleMembership(['a', 'b', 'c'])
const memberships = [{ index: 0, membership }]
/** The fields that every record has: the promised ballot, and the last decided slot. */
const hardState = { promised: { round: 1, id: 'b' }, decided: 0 }
/** A repair of the slots up to 6. The other fields are unused. */
const repairThrough6 = { through: 6, known: false, round: undefined, awaiting: [], told: [], members: [] }

/** The head of a segment that begins with an empty log, on a member that is not under repair. */
const emptyHead = {
  type: 'checkpoint',
  ...hardState,
  last: 0,
  snapshot: undefined,
  memberships,
  repair: undefined,
} as const

/** The record that the member has accepted a command in each of these slots. */
function acceptedIn(...slots: number[]): Durable {
  const accepted = slots.map((slot) => ({ slot, ballot: hardState.promised, value: commandOf('x') }))
  return { type: 'accepted', ...hardState, accepted }
}

/** The record of a snapshot at this slot, which allows the whole log up to there to be dropped. */
function snapshotAt(index: number): Durable {
  return { type: 'snapshot', ...hardState, snapshot: { index, term: 1, membership }, through: index }
}

// A member normally keeps some slots that its snapshot covers, and serves them to peers. After a loss, those slots may
// have holes, so the end of a repair drops them. A restart that replays the `repaired` record must drop them too.
test('replaying the end of a repair compacts the log up to the snapshot', () => {
  const state = initialState()
  fold(state, emptyHead)
  fold(state, acceptedIn(1, 2, 3))
  // The snapshot covers three slots, but only the first is dropped.
  const snapshot = { index: 3, term: 1, membership }
  fold(state, { type: 'snapshot', ...hardState, decided: 3, snapshot, through: 1 })
  expect(state.compacted).toBe(1)

  // `digest` is a hash of the log. It is compared only if the replay has met a loss, so any value will do here.
  restore(state, { type: 'repaired', ...hardState, decided: 3, digest: 0 })
  expect(state.compacted).toBe(3)
})

// A member lost its snapshot at slot 5, and so discarded its log. A peer repaired it with an older snapshot, at slot 2,
// and the slots 3 to 6. The journal now has the records of both logs, and a restart must end up with the second.
test('a log that was rebuilt after the loss of its snapshot is restored without the discarded one', () => {
  const beforeLoss = [emptyHead, acceptedIn(1, 2, 3, 4, 5, 6), snapshotAt(5)]
  const sinceLoss = [{ ...emptyHead, repair: repairThrough6 }, snapshotAt(2), acceptedIn(3, 4, 5, 6)]

  // The `repaired` record has a digest of the rebuilt log, so build that log as the running member did.
  const running = initialState()
  for (const record of sinceLoss) fold(running, record)
  const repaired = { type: 'repaired', ...hardState, decided: 6, digest: digestOf(running) } as const

  const state = initialState()
  for (const record of [...beforeLoss, ...sinceLoss, repaired]) restore(state, record)

  expect(state).toMatchObject({ repair: undefined, snapshot: { index: 2 }, compacted: 2, claimed: 6 })
})

test('a lost snapshot is not needed again, even if no slot was compacted', () => {
  const beforeLoss = [emptyHead, acceptedIn(1, 2, 3), { ...snapshotAt(3), through: 0 } as Durable]
  const sinceLoss = [{ ...emptyHead, repair: repairThrough6 }, acceptedIn(1, 2, 3, 4, 5, 6)]
  const running = initialState()
  for (const record of sinceLoss) fold(running, record)
  const repaired = { type: 'repaired', ...hardState, decided: 6, digest: digestOf(running) } as const

  const state = initialState()
  for (const record of [...beforeLoss, ...sinceLoss, repaired]) restore(state, record)

  expect(state).toMatchObject({ repair: undefined, snapshot: undefined, compacted: 0, claimed: 6 })
})

test('a member that has lost its snapshot learns where the membership of that snapshot was chosen', () => {
  const member = new OneMember()
  const changed = simpleMembership(['a', 'b', 'd'])
  // Slot 3 has changed the voters. The lost snapshot has left them listed under its own slot, 12.
  member.state.memberships = [{ index: 12, membership: changed }]
  const values = Array.from({ length: 10 }, (_, i) => (i === 0 ? { term: 1, membership: changed } : { term: 0 }))

  member.receive('b', { type: 'installSnapshot', snapshot: { index: 2, term: 1, membership } })
  const chosen = values.map((value) => ({ ballot: hardState.promised, value }))
  member.receive('b', { type: 'chosen', first: 3, values: chosen, decided: 12 })

  expect(electorateAt(member.state, 13, member.options.alpha).voters).toEqual(['a', 'b', 'd'])
})

// A member under repair has discarded a log of six slots, and only its segment's head still says so. An unreadable
// record before that head begins a new repair, which must cover those six slots too.
test('a segment head restores the length of a discarded log', () => {
  const state = initialState()

  // Startup calls `loseRecords` for the unreadable record, and then reads the head.
  loseRecords(state)
  restore(state, { ...emptyHead, repair: repairThrough6 })

  expect(state.repair).toMatchObject({ through: 6 })
})

// A head is written ahead of the records that are still waiting for the disk. Here it says that slot 2 is decided, but
// a power failure has destroyed the later record with the value of slot 2.
test('the decided slot in a segment head is ignored, because its values may not be in the journal', () => {
  const state = initialState()
  fold(state, emptyHead)
  fold(state, acceptedIn(1))

  fold(state, { ...emptyHead, decided: 2, last: 2 })
  expect(state.claimed).toBe(0)

  // The same field is believed in any other record. A `hard` record has nothing else.
  fold(state, { type: 'hard', ...hardState, decided: 1 })
  expect(state.claimed).toBe(1)
})

// Slot 9 adds the voter d. A power failure tore off the record that slot 9 is decided, but left a segment head that
// lists the new membership. So the started member uses the old membership. If it had reported the new one while it read
// its journal, its host would conclude that d had been removed.
test('a member uses the same membership before and after it starts', () => {
  // `OneMember` starts at once, so only its environment is borrowed, for an engine that has not started.
  const { paxos, options } = new OneMember()
  const member = new MultiPaxos(paxos.env, options)
  const before = simpleMembership(['a', 'b', 'c'])
  const after = simpleMembership(['a', 'b', 'c', 'd'])
  const withChange = [
    { index: 0, membership: before },
    { index: 9, membership: after },
  ]

  // `bootstrap` returns the first record of a new member's journal.
  member.restore(member.bootstrap(before))
  member.restore({ ...emptyHead, decided: 9, last: 9, memberships: withChange })
  expect(member.status.committedMembership).toEqual(before)

  member.start()
  expect(member.status.committedMembership).toEqual(before)
})

// The head has overtaken the record of a peer's snapshot, and a power failure has then destroyed that record.
test('a head that is ahead of its snapshot leaves the memberships of the earlier slots', () => {
  const { paxos, options } = new OneMember()
  const member = new MultiPaxos(paxos.env, options)
  const later = simpleMembership(['a', 'd', 'e'])
  const snapshot = { index: 30, term: 1, membership: later }

  member.restore(member.bootstrap(membership))
  member.restore({ ...emptyHead, decided: 30, last: 30, snapshot, memberships: [{ index: 30, membership: later }] })

  expect(member.status.committedMembership).toEqual(membership)
  expect(electorateAt(member.state, 1, options.alpha).voters).toEqual(['a', 'b', 'c'])
})
