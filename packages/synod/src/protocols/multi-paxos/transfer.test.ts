import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a transfer skips only the canvass, because the old leader may have resumed by the time that its successor starts.
// Method: an acceptor gets a value, and then the successor's request.
test('a promise to a successor reports the accepted values', () => {
  const member = new OneMember()
  member.accept('b', 1, { 1: commandOf('x') })

  member.receive('c', { type: 'prepare', ballot: ballotOf(2, 'c'), from: 1, transfer: true })

  expect(member.take('promise')).toMatchObject([{ to: 'c', accepted: [{ slot: 1, value: commandOf('x') }] }])
})
