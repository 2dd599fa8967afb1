import { expect, test } from 'vitest'
import { benOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Goal: each node has one vote per exchange and round, early votes are buffered, and a lagging node can fetch the votes
// that it missed. Method: duplicated, reordered and lost votes.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn. In each round, a node sends a report and then a proposal, and
// waits for n − f of each. The proposal `?` stands for no value. The `term` of a decision is its round.
// A node's `heard` holds the votes that it has received, and `said` its own, with one entry per round.

test('only the first vote from a node counts, even if a later one differs', () => {
  const world = benOrWorld(5, { f: 2 })
  world.ask('p1', (benOr) => benOr.propose(1))

  for (const value of [1, 1, 0] as const)
    world.ask('p1', (benOr) => benOr.receive({ type: 'report', round: 1, value }, 'p2'))

  // Three reports would be enough to go on, if each of them counted.
  expect(world.node('p1').state).toMatchObject({ waitsFor: 'report', heard: [{ report: { p2: 1 } }] })
})

test('votes for a later round are buffered until that round', () => {
  const world = benOrWorld(3, { f: 1 })

  // The votes arrive in reverse order, before p1 has an input. Round 1 proposes no value, and round 2 decides 1.
  const earlyVotes = [
    { type: 'proposal', round: 2, value: 1 },
    { type: 'report', round: 2, value: 1 },
    { type: 'proposal', round: 1, value: '?' },
    { type: 'report', round: 1, value: 1 },
  ] as const
  for (const vote of earlyVotes) {
    for (const from of ['p2', 'p3']) world.ask('p1', (benOr) => benOr.receive(vote, from))
  }
  world.ask('p1', (benOr) => benOr.propose(0))

  expect(world.decided).toMatchObject([{ id: 'p1', term: 2 }])
})

test('a node that is one round behind requests the votes that it missed', () => {
  const world = benOrWorld(3, { f: 1 })
  world.ask('p1', (benOr) => benOr.propose(0))
  world.ask('p2', (benOr) => benOr.propose(1))
  world.ask('p3', (benOr) => benOr.propose(1))
  const loseMessagesToP3 = (): void => {
    for (const envelope of world.underWay.filter(({ to }) => to === 'p3')) world.lose(envelope)
  }

  // Only p1 and p2 complete round 1.
  loseMessagesToP3()
  world.deliverAll(({ to, message }) => to !== 'p3' && message.round === 1)
  loseMessagesToP3()
  expect(world.ids.map((id) => world.node(id).state.round)).toEqual([2, 2, 1])

  // When its timer `repeat` fires, p3 asks for the votes of its round with a message of the type `missing`.
  world.fire('p3', 'repeat')
  world.deliverAll(({ to, message }) => to === 'p3' || message.type === 'missing')

  const votesInRoundTwo = world.node('p3').state.said[1]
  expect(votesInRoundTwo).toBeDefined()
})
