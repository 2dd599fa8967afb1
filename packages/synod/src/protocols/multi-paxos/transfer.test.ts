import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: the successor in a leadership transfer still learns all accepted values in phase 1, because the old leader may
// have resumed by the time that it starts. Method: an acceptor gets a value from b, and then the request of c.
test('a promise to a successor reports the accepted values', () => {
  const member = new OneMember()
  const oldRound = 1
  const valuesBySlot = { 1: commandOf('x') }
  member.accept('b', oldRound, valuesBySlot)

  member.receive('c', { type: 'prepare', ballot: ballotOf(2, 'c'), from: 1, transfer: true })

  expect(member.take('promise')).toMatchObject([{ to: 'c', accepted: [{ slot: 1, value: commandOf('x') }] }])
})
