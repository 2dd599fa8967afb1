import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// In a leadership transfer, the leader asks a successor to start an election at once. The successor cannot assume that
// it has all values already, because the old leader may have resumed and proposed more in the meantime. So, as in any
// election, each acceptor's promise must report the values that it has accepted.
//
// `OneMember` is one real acceptor, for which the test plays the peers. `take(type)` returns the messages it has sent.
test('a promise to a successor reports the accepted values', () => {
  const member = new OneMember()

  // The old leader, b, gets x accepted in slot 1.
  const oldRound = 1
  const valuesBySlot = { 1: commandOf('x') }
  member.accept('b', oldRound, valuesBySlot)

  // The successor, c, asks for a promise in round 2, and for the accepted values from slot 1 on.
  member.receive('c', { type: 'prepare', ballot: ballotOf(2, 'c'), from: 1, transfer: true })

  expect(member.take('promise')).toMatchObject([{ to: 'c', accepted: [{ slot: 1, value: commandOf('x') }] }])
})
