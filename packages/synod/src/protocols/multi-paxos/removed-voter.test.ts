import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { simpleMembership, type NodeId } from '../../core/index.ts'

// A member of 0.5.0 that has lost its promise asks its peers for reports (`askPromise`). Each names the members that may
// have received that promise, and that must therefore be asked too.
//
// Goal: a removed voter is left out of the reports only once it can no longer win an election. Method: the test plays
// the peers of member a. `take(type)` removes and returns the messages that a has sent.

describe('a removed member', () => {
  /**
   * A member that has decided this many slots. d's removal is in slot 2. In this fixture a new membership takes effect
   * 8 slots later, so d still votes up to slot 9. As the leader, it would propose no-ops up to slot 18.
   */
  function afterRemovalOfD({ decided }: { decided: number }): OneMember {
    const member = new OneMember(['a', 'b', 'c', 'd'])
    const removal = { term: 1, membership: simpleMembership(['a', 'b', 'c']) }
    const noOp = { term: 0 }
    for (let slot = 1; slot <= decided; slot++) learnNextSlot(member, ballotOf(1, 'b'), slot === 2 ? removal : noOp)
    return member
  }

  /** Asks the member for a report, and returns the members that the report names. */
  function namedBy(member: OneMember): NodeId[] {
    member.receive('b', { type: 'askPromise' })
    return member.take('tellPromise').flatMap(({ memberships }) => memberships.flatMap(({ members }) => members))
  }

  test('is named in reports for as long as it votes on an undecided slot, or may lead', () => {
    expect(namedBy(afterRemovalOfD({ decided: 8 }))).toContain('d')
    expect(namedBy(afterRemovalOfD({ decided: 17 }))).toContain('d')
    expect(namedBy(afterRemovalOfD({ decided: 18 }))).not.toContain('d')
  })

  test('gets no promise from a peer that has omitted it, even after that peer restarts', () => {
    const member = afterRemovalOfD({ decided: 18 })
    namedBy(member) // The report omits d.
    member.restart()

    // The asker will not ask d about its forgotten promise, so d must never win an election with that promise.
    member.receive('d', { type: 'prepare', ballot: ballotOf(2, 'd'), from: 2, transfer: false })

    expect(member.take('promise')).toEqual([])
  })
})

// Former voters that have missed a change can elect c in a round that b has won among the current voters.
describe('a second leader of a round', () => {
  test('is told to campaign in a later round, even after a restart', () => {
    const member = new OneMember()
    member.accept('b', 5, { 1: { term: 5 } })
    member.restart()

    member.accept('c', 5, {})

    expect(member.take('refused')).toMatchObject([{ to: 'c', promised: { round: 6 } }])
    expect(member.state.promised).toEqual(ballotOf(5, 'b'))
  })

  test('is refused by a member that has promised it, but has since learned a value of its rival', () => {
    const member = new OneMember()
    member.prepare('c', 5)
    learnNextSlot(member, ballotOf(5, 'b'), { term: 5 })

    member.accept('c', 5, {})

    expect(member.take('refused')).toMatchObject([{ to: 'c', promised: { round: 6 } }])
  })

  test('loses a follower that learns a value of its rival', () => {
    const member = new OneMember()
    member.accept('c', 5, {})
    learnNextSlot(member, ballotOf(5, 'b'), { term: 5 })

    member.accept('c', 5, {})

    expect(member.take('refused')).toMatchObject([{ to: 'c', promised: { round: 6 } }])
  })

  test('is followed if its rival is not known to have won', () => {
    const member = new OneMember()
    member.prepare('b', 5)

    member.accept('c', 5, {})

    expect(member.state.leader).toBe('c')
  })
})

// Member a has missed the change that makes it the only voter. It learns of it as a candidate, and then needs no promise
// but its own, so no acceptor is left to refuse it.
describe('a candidate that becomes the only voter', () => {
  const alone = simpleMembership(['a'])

  test('leads a later round if it learns the values of a rival in its own', () => {
    const member = new OneMember(['a', 'A', 'b'])
    const { round } = member.campaign()
    const noOps = Array.from({ length: 7 }, () => ({ term: 0 }))
    const values = [{ term: round }, { term: round, membership: alone }, ...noOps]

    // The rival's ballot is the lower one, so its values do not raise the candidate's promise.
    for (const value of values) learnNextSlot(member, ballotOf(round, 'A'), value)
    expect(member.state.role).toBe('follower')

    member.timeout('election')
    expect(member.state).toMatchObject({ role: 'leader', promised: ballotOf(round + 1, 'a') })
  })

  test.for([0, 3])('leads a later round than that of a snapshot that is %i rounds ahead of its own', (lead) => {
    const member = new OneMember()
    const term = member.campaign().round + lead

    member.receive('b', { type: 'installSnapshot', snapshot: { index: 30, term, membership: alone } })
    expect(member.state.role).toBe('follower')

    member.timeout('election')
    expect(member.state).toMatchObject({ role: 'leader', promised: ballotOf(term + 1, 'a') })
  })
})

// The only voter has decided its last slot and has restarted, before its successor has learned of the change.
describe('after all voters are replaced', () => {
  const noOp = { term: 0 }

  test('a former voter that hears no leader tells the new voters how far it has decided', () => {
    const member = new OneMember(['a', 'b'])
    const replacement = { term: 1, membership: simpleMembership(['p']) }
    for (let slot = 1; slot <= 9; slot++) learnNextSlot(member, ballotOf(1, 'b'), slot === 2 ? replacement : noOp)

    member.timeout('election')

    expect(member.take('chosen')).toMatchObject([{ to: 'p', values: [], decided: 9 }])
  })

  test('a member that does not know that it votes fetches the slots that it lacks', () => {
    const member = new OneMember(['b'])

    member.receive('b', { type: 'chosen', first: 10, values: [], decided: 9 })

    expect(member.take('learn')).toMatchObject([{ to: 'b', from: 1 }])
  })

  // Its own campaigns do not help: they count the old voters, of which too few may be left.
  test('so does a member that was one of the old voters too', () => {
    const member = new OneMember(['a', 'b', 'c', 'd'])

    member.receive('b', { type: 'chosen', first: 10, values: [], decided: 9 })

    expect(member.take('learn')).toMatchObject([{ to: 'b', from: 1 }])
  })
})
