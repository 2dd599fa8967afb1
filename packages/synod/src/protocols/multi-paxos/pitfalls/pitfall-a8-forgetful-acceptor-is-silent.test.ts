import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: an acceptor that has lost records promises nothing until its peers have repaired it, and accepts nothing until
// all of them have reported what it may have promised. Method: one member that loses its last accepted value.
function forgetful(): OneMember {
  const member = new OneMember()
  member.accept('b', 1, { 1: commandOf('x') })
  member.take('accepted')
  member.restart(1)
  return member
}

function reportPromise(member: OneMember, from: string, round: number): void {
  const memberships = [{ index: 0, members: ['a', 'b', 'c'] }]
  member.receive(from, { type: 'tellPromise', promised: ballotOf(round, 'b'), lastIndex: 1, memberships })
}

test('an acceptor that has lost records promises and accepts nothing', () => {
  const member = forgetful()
  expect(member.take('askPromise').map(({ to }) => to)).toEqual(['b', 'c'])

  member.prepare('c', 2)
  member.accept('c', 2, { 1: commandOf('y', 2) })
  member.timeout('election')

  expect(member.sent.filter(({ message }) => message.type !== 'learn')).toEqual([])
})

test('it accepts again once all peers have reported, and promises once its lost slots are decided', () => {
  const member = forgetful()

  // One report is not enough.
  reportPromise(member, 'b', 3)
  member.accept('b', 3, { 1: commandOf('x') })
  expect(member.take('accepted')).toEqual([])

  // With all reports, it adopts the highest promise and accepts values.
  reportPromise(member, 'c', 1)
  expect(member.state.promised).toEqual(ballotOf(3, 'b'))

  member.accept('b', 3, { 1: commandOf('x') })
  expect(member.take('accepted')).toHaveLength(1)

  // It makes no promise while slot 1 is undecided.
  member.timeout('lease')
  member.prepare('c', 4)
  expect(member.take('promise')).toEqual([])

  // The decision ends the repair.
  member.accept('b', 3, {}, 1)
  expect(member.paxos.status.repairing).toBe(false)

  member.timeout('lease')
  member.prepare('c', 4)
  expect(member.take('promise')).toMatchObject([{ decided: 1 }])

  member.restart()
  expect(member.paxos.status.repairing).toBe(false)
})
