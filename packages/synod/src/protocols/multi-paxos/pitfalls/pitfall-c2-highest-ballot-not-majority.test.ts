import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a new leader proposes the reported value with the highest ballot, not the most frequent one (P2c). Method: in a
// cluster of five, a, b and c have accepted one value in round 1, and d another one in round 2. The candidate a needs
// only two promises besides its own, so d's value wins exactly if d's promise is among the first two.

const frequent = { round: 1, id: 'e', value: commandOf('frequent', 1) }
const newest = { round: 2, id: 'd', value: commandOf('newest', 2) }

test.each([
  { order: ['b', 'c', 'd'], proposed: 'frequent' },
  { order: ['d', 'c', 'b'], proposed: 'newest' },
])('with promises in the order $order, the leader proposes the $proposed value', ({ order, proposed }) => {
  const member = new OneMember(['a', 'b', 'c', 'd', 'e'])
  member.accept('e', 1, { 1: frequent.value })

  // a wins the canvass, and begins phase 1.
  member.timeout('lease')
  member.timeout('election')
  const round = member.take('canvass')[0]?.round ?? 0
  for (const id of ['b', 'c']) {
    member.receive(id, { type: 'support', round, granted: true, promised: { round: 2, id: 'd' }, decided: 0 })
  }

  for (const id of order) member.promise(id, { 1: id === 'd' ? newest : frequent })

  expect(member.proposed()[1]?.command?.origin).toBe(proposed)
})
