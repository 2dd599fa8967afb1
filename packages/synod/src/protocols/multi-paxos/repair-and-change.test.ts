import { expect, test } from 'vitest'
import { membersOf, simpleMembership } from '../../core/index.ts'
import { initialState } from './state.ts'
import { digestOf, fold, loseRecords, restore } from './durable.ts'
import { MultiPaxos } from './multi-paxos.ts'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Rare orders of events during repairs, membership changes and startups. Each test describes its own.
//
// `OneMember` is member a of the voters a, b and c. The test plays its peers:
//
// - `campaign()` and `promise(from)` make it the leader.
// - `accept(from, round, valuesBySlot, decidedSlot)` and `accepted(from, slots)` deliver a peer's message.
// - `settle()` delivers its messages to itself, and `take(type)` removes and returns those that it has sent.
//
// A value with only a `term` is a no-op. A new membership takes effect `alpha` slots after the slot that holds it.
//
// Other tests apply journal records directly: with `fold`, as a running member does, or with `restore`, as at startup.
//
// - The journal consists of segments. A segment's _head_ is a `checkpoint` record, whose `last` is the log's last slot.
// - A `snapshot` record allows the log to be dropped up to its `through`. `state.compacted` is the last dropped slot.
// - `state.claimed` is the last decided slot according to the records.
// - A member that has lost records is _under repair_ until its peers have restored them. `state.repair` is set
//   meanwhile, and a `repaired` record ends the repair.

const { membership } = new OneMember().state.activeMembership
/** The fields that every record has. */
const hardState = { promised: { round: 1, id: 'b' }, decided: 0 }
/** A repair of the slots up to 6. It is not yet `known` what else was lost, because no peer has responded. */
const repairThrough6 = { through: 6, known: false, round: undefined, awaiting: [], told: [], members: [] }

// A new voter starts as a learner, and the leader promotes it once it has caught up. Here the leader promotes d in the
// same event in which e's addition is decided. The promotion must not drop e.
test('a membership change builds on the one that has just been decided', () => {
  const member = new OneMember()
  member.campaign()
  member.promise('b')
  member.accepted('b', [1]) // Decides the new leader's first value.

  expect(member.paxos.change([{ type: 'addVoter', id: 'd', contact: '' }])).toEqual({ index: 2 })

  member.settle()
  member.accepted('b', [2])
  expect(member.paxos.change([{ type: 'addLearner', id: 'e', contact: '' }])).toEqual({ index: 3 })

  member.settle()

  // d has caught up by the time that b's acceptance decides slot 3.
  const { promised: ballot, round } = member.state
  member.receive('d', { type: 'accepted', ballot, slots: [], decided: 2, round })
  member.accepted('b', [3])

  // Every membership from slot 3 on has e, both among the adopted ones and in the log. The first two precede e.
  for (const placed of member.state.memberships.slice(2)) expect(membersOf(placed.membership)).toContain('e')
  const fromSlot3 = member.state.log.filter((accepted) => accepted !== undefined).slice(2)
  expect(fromSlot3.flatMap(({ value }) => value.membership ?? [])).toMatchObject([
    { voters: ['a', 'b', 'c'], learners: ['d', 'e'] },
    { voters: ['a', 'b', 'c', 'd'], learners: ['e'] },
  ])
})

// After a loss, the slots before the snapshot may not hold the decided values, so they must stay dropped after a
// restart.
test('replaying the end of a repair compacts the log up to the snapshot', () => {
  const state = initialState()
  const checkpoint = { type: 'checkpoint', ...hardState, last: 0, snapshot: undefined, repair: undefined } as const
  fold(state, { ...checkpoint, memberships: [{ index: 0, membership }] })
  const accepted = [1, 2, 3].map((slot) => ({ slot, ballot: hardState.promised, value: commandOf('x') }))
  fold(state, { type: 'accepted', ...hardState, accepted })
  const snapshot = { index: 3, term: 1, membership }
  fold(state, { type: 'snapshot', ...hardState, decided: 3, snapshot, through: 1 })
  expect(state.compacted).toBe(1)

  restore(state, { type: 'repaired', ...hardState, decided: 3, digest: 0 })
  expect(state.compacted).toBe(3)
})

// A member lost its snapshot at slot 5, and was repaired with a peer's older one. Its discarded log is still readable.
test('a log that was rebuilt after the loss of its snapshot is restored without the discarded one', () => {
  const checkpoint = { type: 'checkpoint', ...hardState, last: 0, snapshot: undefined } as const
  const memberships = [{ index: 0, membership }]
  const accepted = (...slots: number[]) =>
    ({
      type: 'accepted',
      ...hardState,
      accepted: slots.map((slot) => ({ slot, ballot: hardState.promised, value: commandOf('x') })),
    }) as const
  const snapshotAt = (index: number) =>
    ({ type: 'snapshot', ...hardState, snapshot: { index, term: 1, membership }, through: index }) as const

  // The records since the loss. A `repaired` record has a digest of the rebuilt log, so that log is built first.
  const writer = initialState()
  const begun = { ...checkpoint, memberships, repair: repairThrough6 }
  const since = [begun, snapshotAt(2), accepted(3, 4, 5, 6)]
  for (const record of since) fold(writer, record)
  const repaired = { type: 'repaired', ...hardState, decided: 6, digest: digestOf(writer) } as const

  const state = initialState()
  const before = [{ ...checkpoint, memberships, repair: undefined }, accepted(1, 2, 3, 4, 5, 6), snapshotAt(5)]
  for (const record of [...before, ...since, repaired]) restore(state, record)

  expect(state).toMatchObject({ repair: undefined, snapshot: { index: 2 }, compacted: 2, claimed: 6 })
})

// A segment's head says how long the discarded log was. That must survive the loss of a record before the head.
test('a segment head restores the length of a discarded log', () => {
  const memberships = [{ index: 0, membership }]
  const state = initialState()

  loseRecords(state)
  restore(state, {
    type: 'checkpoint',
    ...hardState,
    last: 0,
    snapshot: undefined,
    memberships,
    repair: repairThrough6,
  })

  expect(state.repair).toMatchObject({ known: false, through: 6 })
})

// c has sent only the first part of its promise, and the next slot that it would report is decided meanwhile.
test('the rest of a partial promise is requested from the first undecided slot', () => {
  const member = new OneMember(['a', 'b', 'c'])
  const ballot = member.campaign()
  const first = { slot: 1, ballot: { round: 0, id: 'c' }, value: commandOf('x', 0) }
  member.receive('c', { type: 'promise', ballot, from: 1, through: 1, accepted: [first], decided: 0 })
  member.promise('b')
  member.accepted('b', [1, 2])
  expect(member.state.decided).toBe(2)

  member.take('prepare') // Discards the earlier requests.
  member.timeout('heartbeat')
  const [request] = member.take('prepare')
  expect(request).toMatchObject({ to: 'c', from: 3 })

  member.receive('c', { type: 'promise', ballot, from: 3, through: undefined, accepted: [], decided: 0 })
  expect(member.state.promises['c']).toMatchObject({ complete: true })
})

// Records that were queued when a segment began follow its head, and a power failure may tear them off.
test('the decided slot in a segment head is ignored, because its values may not be in the journal', () => {
  const state = initialState()
  const checkpoint = { type: 'checkpoint', ...hardState, snapshot: undefined, repair: undefined } as const
  const memberships = [{ index: 0, membership }]
  fold(state, { ...checkpoint, last: 0, memberships })
  const accepted = [{ slot: 1, ballot: hardState.promised, value: commandOf('x') }]
  fold(state, { type: 'accepted', ...hardState, accepted })

  fold(state, { ...checkpoint, decided: 2, last: 2, memberships })
  expect(state.claimed).toBe(0)

  // The same field is believed in any other record. A `hard` record has nothing else.
  fold(state, { type: 'hard', ...hardState, decided: 1 })
  expect(state.claimed).toBe(1)
})

// The old voters are released once a quorum of the new ones reports that it has decided every slot that needs them.
// Such a report must survive a power failure, although a follower would not otherwise write anything for a heartbeat.
test('during a membership change, a follower reports a decision only once it is durable', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  member.accept('b', 1, { 1: { term: 1 }, 2: { term: 1, membership: simpleMembership(['a', 'b']) } }, 0)
  member.accept('b', 1, { 3: { term: 0 } }, 2)
  member.take('accepted') // Discards the responses so far.

  // From now on, the disk waits for `sync()`.
  member.quick = false
  member.accept('b', 1, {}, 3)
  expect(member.take('accepted')).toEqual([])

  member.sync()
  expect(member.take('accepted')).toMatchObject([{ decided: 3 }])
  expect(member.state).toMatchObject({ decided: 3, claimed: 3 })
})

// A member under repair has its decisions only in memory, so they must not count toward releasing the old voters.
test('a member under repair does not report its decisions', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  const proposals = { 1: { term: 1 }, 2: { term: 1, membership: simpleMembership(['a', 'b']) }, 3: { term: 0 } }
  member.accept('b', 1, proposals, 0)
  const unreadableRecords = 1
  member.restart(unreadableRecords)
  // Both peers report, so a accepts values again. Their logs are longer, so its repair is not over.
  for (const id of ['b', 'c'])
    member.receive(id, { type: 'tellPromise', promised: { round: 1, id: 'b' }, lastIndex: 9, memberships: [] })
  expect(member.state.repair).toMatchObject({ known: true })

  member.take('accepted') // Discards the responses so far.
  member.accept('b', 1, proposals, 0)
  member.accept('b', 1, {}, 3)
  expect(member.state.decided).toBe(3)
  expect(member.take('accepted').map(({ decided }) => decided)).toEqual([0, 0])
})

// Slot 9 adds the voter d. A power failure tore off the record that slot 9 is decided, but left a segment head that
// lists the new membership. The member must not report that membership while it reads its journal. It goes back to the
// old one when it starts, and d would then look removed.
test('a member uses the same membership before and after it starts', () => {
  // `OneMember` starts at once, so only its environment is borrowed, for an engine that has not started.
  const { paxos, options } = new OneMember()
  const member = new MultiPaxos(paxos.env, options)
  const before = simpleMembership(['a', 'b', 'c'])
  const after = simpleMembership(['a', 'b', 'c', 'd'])
  const memberships = [
    { index: 0, membership: before },
    { index: 9, membership: after },
  ]

  member.restore(member.bootstrap(before))
  member.restore({
    type: 'checkpoint',
    ...hardState,
    decided: 9,
    last: 9,
    snapshot: undefined,
    memberships,
    repair: undefined,
  })
  expect(member.status.committedMembership).toEqual(before)

  member.start()
  expect(member.status.committedMembership).toEqual(before)
})
