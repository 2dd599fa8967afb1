import { expect, test } from 'vitest'
import { paxosWorld, value } from '../../../../test/fixtures/paxos/paxos-script.ts'

// Goal: no ballot is used twice, even after a restart. Method: a proposer loses power after starting each ballot,
// before its own acceptor receives the prepare.

test('a restarted proposer does not reuse a round that others may have seen', () => {
  const world = paxosWorld('abc')

  const rounds: number[] = []
  for (const text of ['x', 'y', 'z']) {
    world.ask('a', (proposer) => proposer.propose(value(text)))
    for (const { message } of world.underWay.splice(0))
      if (message.type === 'prepare') rounds.push(message.ballot.round)
    world.crash('a')
    world.start('a')
  }

  // Each ballot sends three prepares.
  expect(rounds).toEqual([1, 1, 1, 2, 2, 2, 3, 3, 3])
})

test('the round is durable before any prepare is sent', () => {
  const world = paxosWorld('abc', {}, 'by hand')

  world.ask('a', (proposer) => proposer.propose(value('x')))
  expect(world.underWay).toEqual([])

  world.sync('a')
  expect(world.underWay).toHaveLength(3)
})

test('two proposers never have the same ballot', () => {
  const world = paxosWorld('abc')

  for (const id of ['a', 'b', 'c']) world.ask(id, (proposer) => proposer.propose(value(id)))

  const ballots = world.underWay.map(({ message }) =>
    message.type === 'prepare' ? JSON.stringify(message.ballot) : '',
  )
  expect(new Set(ballots).size).toBe(3)
})
