import { expect, test } from 'vitest'
import { membersOf, recoveryTermAfter, simpleMembership } from '../../core/index.ts'
import { OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Rare orders of events during a membership change. A new membership takes effect `alpha` slots after the slot that
// holds it. A value with only a `term` is a no-op, and the term is 0 if the no-op merely fills a slot.
//
// `OneMember` is member a of the voters a, b and c. The test plays its peers:
//
// - `campaign()` and `promise(from)` make it the leader.
// - `accept(from, round, valuesBySlot, decidedSlot)` delivers a leader's proposals, or a heartbeat if there are none.
// - `accepted(from, slots)` delivers a follower's response. Such a response also reports the last `decided` slot.
// - `settle()` delivers its messages to itself, and `take(type)` removes and returns those that it has sent.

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

  // d reports that it has decided slot 2, so it has caught up. Then b's acceptance decides slot 3, which adds e.
  const { promised: ballot, round } = member.state
  member.receive('d', { type: 'accepted', ballot, slots: [], decided: 2, round })
  member.accepted('b', [3])

  // Every membership from slot 3 on has e, both among the chosen ones and in the log.
  const [, , ...chosenSinceSlot3] = member.state.memberships // Skips the initial one, and d's addition.
  for (const chosen of chosenSinceSlot3) expect(membersOf(chosen.membership)).toContain('e')
  const [, , ...logFromSlot3] = member.state.log
  expect(logFromSlot3.flatMap((accepted) => accepted?.value.membership ?? [])).toMatchObject([
    { voters: ['a', 'b', 'c'], learners: ['d', 'e'] },
    { voters: ['a', 'b', 'c', 'd'], learners: ['e'] },
  ])
})

// In the next two tests, a follows the leader b, which proposes these values for slots 1, 2 and 3. Slot 2 removes c.
// With an `alpha` of 2, slot 3 is the last one that needs the old voters.
const noOpOfNewLeader = { term: 1 }
const removalOfC = { term: 1, membership: simpleMembership(['a', 'b']) }
const fillingNoOp = { term: 0 }

// The old voters are released once a quorum of the new ones reports that it has decided every slot that needs them.
// Such a report must survive a power failure, although a follower would not otherwise write anything for a heartbeat.
test('during a membership change, a follower reports a decision only once it is durable', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  member.accept('b', 1, { 1: noOpOfNewLeader, 2: removalOfC }, 0)
  member.accept('b', 1, { 3: fillingNoOp }, 2)
  member.take('accepted') // Discards the responses so far.

  // From now on, the disk waits for `sync()`. A heartbeat announces that slot 3 is decided.
  member.quick = false
  member.accept('b', 1, {}, 3)
  expect(member.take('accepted')).toEqual([])

  member.sync()
  expect(member.take('accepted')).toMatchObject([{ decided: 3 }])
  // `claimed` is the last decided slot according to the journal.
  expect(member.state).toMatchObject({ decided: 3, claimed: 3 })
})

// A restart forgets `stable`, and a snapshot replaces the slot of the change. So a snapshot may omit the old voters only
// if its last slot proves that they have handed over.
test("a snapshot of the old voters' last slot still names them", () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  member.accept('b', 1, { 1: noOpOfNewLeader, 2: removalOfC, 3: fillingNoOp }, 3)
  member.paxos.compact(member.paxos.snapshotAt(3), 3)

  member.restart()

  expect(member.paxos.status.membership).toMatchObject({ voters: ['a', 'b'], outgoing: ['a', 'b', 'c'] })
})

test("the new voters' first slot waits until a quorum of them has decided the earlier ones", () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  member.campaign()
  member.promise('b')
  member.accepted('b', [1])
  member.paxos.change([{ type: 'remove', id: 'c' }])
  member.settle()

  member.accepted('b', [2])
  member.accepted('b', [3])
  expect(Object.keys(member.proposed())).toEqual(['1', '2', '3'])

  member.receive('b', { type: 'accepted', ballot: member.state.promised, slots: [], decided: 3, round: 1 })
  expect(Object.keys(member.proposed())).toEqual(['4', '5'])
})

test('a leader that knows a change only from a snapshot waits before each slot that may be the first new one', () => {
  // The change is in slot 2, so the new voters begin at slot 5. The snapshot does not say that.
  const member = new OneMember(['a', 'b', 'c'], { alpha: 3 })
  member.accept('b', 1, { 1: noOpOfNewLeader, 2: removalOfC, 3: fillingNoOp, 4: fillingNoOp }, 4)
  member.paxos.compact(member.paxos.snapshotAt(4), 4)
  member.restart()

  member.campaign()
  member.promise('b')
  member.timeout('heartbeat')
  expect(Object.keys(member.proposed())).toEqual([])

  member.receive('b', { type: 'accepted', ballot: member.state.promised, slots: [], decided: 4, round: 1 })
  expect(Object.keys(member.proposed())).toEqual(['5'])
})

test('the winner of a recovery does not wait for the decisions of voters under repair', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 1 })
  member.paxos.setRecovery('due')
  member.campaign('b')
  const { promised } = member.state
  member.receive('c', { type: 'support', round: recoveryTermAfter(0), granted: true, promised, decided: 0 })
  member.promise('b', { 1: { round: 1, id: 'b', value: noOpOfNewLeader }, 2: { round: 1, id: 'b', value: removalOfC } })
  member.promise('c')

  member.accepted('b', [1])
  member.accepted('b', [2])

  expect(member.proposed()[3]).toEqual({ term: recoveryTermAfter(0) })
})

// A member that has lost journal records is under repair. It has its decisions only in memory, so they must not count
// toward releasing the old voters.
test('a member under repair does not report its decisions', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha: 2 })
  const proposals = { 1: noOpOfNewLeader, 2: removalOfC, 3: fillingNoOp }
  member.accept('b', 1, proposals, 0)
  const unreadableRecords = 1
  member.restart(unreadableRecords)

  // a promises in a recovery election, so it may accept values again. Its repair is not over until it has decided a
  // value of that round.
  const round = recoveryTermAfter(1)
  member.paxos.setRecovery('due')
  member.prepare('b', round)

  member.take('accepted') // Discards the responses so far.
  member.accept('b', round, proposals, 0)
  member.accept('b', round, {}, 3)
  // a has decided slot 3, but neither of its two responses says so.
  expect(member.state.decided).toBe(3)
  expect(member.take('accepted')).toMatchObject([{ decided: 0 }, { decided: 0 }])
})
