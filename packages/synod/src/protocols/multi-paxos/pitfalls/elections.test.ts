import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'
import { present } from '../../../core/index.ts'

// Each test runs one real member, whose ID is `a`, and plays its peers `b`, `c` and so on.
//
// - `campaign()` takes the member through the canvass, in which it asks for support, into phase 1.
// - `promise(from, reportedBySlot)`, `prepare(from, round)` and `accept(from, round, valuesBySlot)` deliver messages to
//   the member, and `take(type)` removes and returns those that it has sent.
// - After hearing from a leader, the member ignores candidates until its `lease` timer fires.

// Goal: a new leader proposes the reported value with the highest ballot, not the most frequent one (P2c). Method: in a
// cluster of five, `a`, `b` and `c` have accepted one value in round 1, and `d` another one in round 2. The candidate
// `a` needs only two promises besides its own, so the value of `d` wins exactly if its promise is among the first two.
describe('pitfall C2: the highest ballot wins, not the majority', () => {
  // What an acceptor reports: a value, with the round and the leader (`id`) of the ballot in which it was accepted.
  const frequent = { round: 1, id: 'e', value: commandOf('frequent', 1) }
  const newest = { round: 2, id: 'd', value: commandOf('newest', 2) }

  test.each([
    { order: ['b', 'c', 'd'], proposed: 'frequent' },
    { order: ['d', 'c', 'b'], proposed: 'newest' },
  ])('with promises in the order $order, the leader proposes the $proposed value', ({ order, proposed }) => {
    const member = new OneMember(['a', 'b', 'c', 'd', 'e'])
    member.accept('e', 1, { 1: frequent.value })

    // The canvass is played by hand, because `campaign()` supplies only one supporter, and a cluster of five needs two.
    // The supporters also report their promise for round 2, so that the member begins phase 1 in a higher round.
    member.timeout('lease')
    member.timeout('election')
    const { round } = present(member.take('canvass')[0], 'the member asks for support')
    for (const id of ['b', 'c']) {
      member.receive(id, { type: 'support', round, granted: true, promised: { round: 2, id: 'd' }, decided: 0 })
    }

    for (const id of order) member.promise(id, { 1: id === 'd' ? newest : frequent })

    // `commandOf` stores its name as the command's `origin`.
    expect(member.proposed()[1]?.command?.origin).toBe(proposed)
  })
})

// Goal: phase 1 covers every slot from the first one that is not decided, and holes are filled with no-ops before
// anything new is proposed ("Paxos Made Simple", §3). Method: reports with a hole between them.
describe('pitfall C3: holes are filled', () => {
  test("reported slots are proposed again, holes are filled, and the leader's own no-op follows them", () => {
    const member = new OneMember()
    member.campaign()

    const reported = { round: 0, id: 'c', value: commandOf('x') }
    member.promise('b', { 1: reported, 4: reported })

    const values = member.proposed()
    expect(Object.keys(values)).toEqual(['1', '2', '3', '4', '5'])
    // A no-op that fills a hole has the term 0. `termStart` is the slot of the leader's own no-op.
    for (const hole of [2, 3]) expect(values[hole]).toEqual({ term: 0 })
    expect(values[5]).toMatchObject({ term: member.state.promised.round })
    expect(member.state.termStart).toBe(5)
  })

  test('an acceptor reports every slot, including those after a hole', () => {
    const member = new OneMember()
    member.accept('b', 1, { 1: commandOf('x'), 2: commandOf('y'), 5: commandOf('z') })
    member.timeout('lease')

    member.prepare('c', 2)

    expect(member.take('promise')[0]?.accepted.map(({ slot }) => slot)).toEqual([1, 2, 5])
  })
})

// Goal: a ballot consists of round and server id, and is never used again, not even after a restart ("Paxos Made
// Live"). Method: a candidate restarts after its ballot is durable. With `quick` off, its disk waits for `sync()`.
describe('pitfall C4: ballots survive restarts', () => {
  test('a ballot is sent only once it is durable, and the next one after a restart is higher', () => {
    const member = new OneMember()
    member.quick = false

    const first = member.campaign()
    expect(member.take('prepare')).toEqual([])

    member.sync()
    expect(member.take('prepare')).toHaveLength(2)

    member.quick = true
    member.restart()
    const second = member.campaign()
    expect(second.round).toBeGreaterThan(first.round)
    expect(second.id).toBe('a')
  })
})

// Goal: two candidates do not preempt each other forever. Each waits for a random time, a live leader is protected, and
// a candidate that hears of a higher ballot gives up. Method: check one member's timers and responses.
describe('pitfall C5: duels end', () => {
  test('a candidate waits for a time between one and two election timeouts', () => {
    const member = new OneMember()
    const { electionTimeoutMin } = member.options

    member.campaign()

    expect(member.timers.get('election')).toEqual([electionTimeoutMin, 2 * electionTimeoutMin])
  })

  test('a member ignores candidates while it hears from a leader', () => {
    const member = new OneMember()
    member.accept('b', 1, {})

    member.prepare('c', 2)
    member.receive('c', { type: 'canvass', round: 2, decided: 0 })
    expect(member.take('promise')).toEqual([])
    expect(member.take('support')).toEqual([])

    member.timeout('lease')
    member.prepare('c', 2)
    expect(member.take('promise')).toHaveLength(1)
  })

  test("a refused candidate gives up, and next uses a higher round than the refusal's", () => {
    const member = new OneMember()
    member.campaign()

    member.receive('b', { type: 'refused', promised: ballotOf(7, 'c') })

    expect(member.state.role).toBe('follower')
    expect(member.campaign().round).toBe(8)
  })

  test('a candidate that a rival in its own round refuses still wins with a quorum', () => {
    const member = new OneMember(['a', 'b', 'c'])
    const { round } = member.campaign()

    member.receive('c', { type: 'refused', promised: ballotOf(round, 'c') })
    member.promise('b', {})

    expect(member.state.role).toBe('leader')
  })

  test('a leader that the loser of its round refuses canvasses at once', () => {
    const member = new OneMember(['a', 'b', 'c'])
    const { round } = member.campaign()
    member.promise('b', {})
    member.take('canvass')

    // c refuses each message that the leader has sent to it.
    member.receive('c', { type: 'refused', promised: ballotOf(round, 'c') })
    member.receive('c', { type: 'refused', promised: ballotOf(round, 'c') })

    expect(member.state.role).toBe('canvasser')
    expect(member.take('canvass')).toMatchObject(['b', 'c'].map((to) => ({ to, round: round + 1 })))
  })
})
