import { expect, test } from 'vitest'
import { paxosWorld, value } from '../../../../test/fixtures/paxos/paxos-script.ts'

// Goal: a quorum consists of distinct acceptors in one ballot. Acceptances from different ballots do not add up, even
// for the same value, and neither do duplicates.
const accepted = (round: number, text: string) =>
  ({ type: 'accepted', ballot: { round, id: 'a' }, value: value(text) }) as const

test('three acceptances in different ballots do not choose a value', () => {
  const world = paxosWorld('abcde')

  for (const [i, from] of ['a', 'b', 'c'].entries()) {
    world.ask('e', (learner) => learner.receive(accepted(i + 1, 'x'), from))
  }

  expect(world.decided).toEqual([])
})

test('a duplicate acceptance counts once', () => {
  const world = paxosWorld('abcde')

  for (const from of ['a', 'b', 'b', 'b']) world.ask('e', (learner) => learner.receive(accepted(1, 'x'), from))
  expect(world.decided).toEqual([])

  world.ask('e', (learner) => learner.receive(accepted(1, 'x'), 'c'))
  expect(world.decided).toMatchObject([{ id: 'e', term: 1, command: { origin: 'x' } }])
})

test('an acceptance in a higher ballot replaces a lower one, in any order of arrival', () => {
  const world = paxosWorld('abc')

  for (const round of [1, 3, 2]) world.ask('c', (learner) => learner.receive(accepted(round, 'x'), 'a'))
  expect(world.node('c').state.votes).toMatchObject([{ ballot: { round: 3 }, from: ['a'] }])

  world.ask('c', (learner) => learner.receive(accepted(1, 'x'), 'b'))
  expect(world.decided).toEqual([])

  world.ask('c', (learner) => learner.receive(accepted(3, 'x'), 'b'))
  expect(world.decided).toMatchObject([{ id: 'c', term: 3 }])
})
