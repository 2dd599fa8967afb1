import { expect, test } from 'vitest'
import {
  chainOptions,
  headOf,
  restart,
  scheduleOf,
  startProducers,
  turn,
  vote,
  type Producers,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import type { Durable } from './messages.ts'

// Goal: a vote that `elect` has accepted takes effect. Method: e holds all the stake, and produces no blocks itself.
//
// Nodes have one-letter names, so `vote(world, 'e', 'abcf')` makes e call `elect` for the producers a, b, c and f. A
// `turn` is the time for one block. A vote has taken effect once `scheduleOf(node)`, the current producers according to
// that node, lists the elected ones. In a node's state, votes are called choices.

/**
 * Starts the nodes a to f, of which a, b, c and d produce blocks. Slots before `safeElectionsFrom` follow the election
 * rules of earlier releases, so Infinity selects those rules throughout.
 */
function started(safeElectionsFrom = 0): Producers {
  const world = startProducers('abcdef', { ...chainOptions('abcd', { e: 1 }), safeElectionsFrom })
  world.runFor(2.5 * turn)
  return world
}

test.each([0, Infinity])('the second of two votes in one turn takes effect (safe rules from slot %d)', (safeFrom) => {
  const world = started(safeFrom)

  vote(world, 'e', 'abce')
  vote(world, 'e', 'abcf')
  world.runFor(12 * turn)

  expect(scheduleOf(world.node('a'))).toBe('abcf')
})

test('a vote is sent again after its messages were lost and its holder restarted', () => {
  const world = started()
  world.partition(['e'])
  vote(world, 'e', 'abcf')
  world.runFor(turn)

  restart(world, 'e')
  world.heal()
  world.runFor(12 * turn)

  expect(scheduleOf(world.node('a'))).toBe('abcf')
})

test('a vote returns to the chain after a reorganization, while its holder is down', () => {
  const world = started()
  // The vote gets into a block on a's branch only. The other three producers build the branch that wins.
  world.partition(['a', 'e'])
  vote(world, 'e', 'abcf')
  world.runFor(8 * turn)
  expect(headOf(world.node('a')).choices['e']).toBeDefined()

  world.crash('e')
  restart(world, 'a')
  world.heal()
  world.runFor(16 * turn)

  expect(scheduleOf(world.node('b'))).toBe('abcf')
})

test('a holder that has lost its disk can vote before it has fetched its earlier votes', () => {
  const world = started()
  // The chain gets two votes, which e then forgets with its disk.
  vote(world, 'e', 'abcd')
  vote(world, 'e', 'abce')
  world.runFor(12 * turn)
  world.crash('e')
  const disk = world.disk('e') as Durable[]
  disk.length = 0

  world.start('e')
  vote(world, 'e', 'abcf')
  world.runFor(16 * turn)

  expect(scheduleOf(world.node('a'))).toBe('abcf')
})

test('a vote is forgotten once it is irreversible', () => {
  const world = started()

  vote(world, 'e', 'abcd')
  world.runFor(8 * turn)
  // b must not get the vote back from its disk either.
  restart(world, 'b')

  expect(world.node('a').state.pendingChoices).toEqual({})
  expect(world.node('b').state.pendingChoices).toEqual({})
})

test('a holder cannot get more than 100 votes ahead of the chain', () => {
  const world = started()

  const accepted = Array.from({ length: 101 }, () => vote(world, 'e', 'abcd'))

  expect(accepted.indexOf(false)).toBe(100)
})

test('a node without stake, and a vote for too many producers, are refused, and a malformed vote throws', () => {
  const world = started()

  // a has no stake, and the chain has only four seats for producers.
  expect(vote(world, 'a', 'abcd')).toBe(false)
  expect(vote(world, 'e', 'abcde')).toBe(false)

  // An argument that is not a list is a programming error.
  expect(() => world.node('e').elect('abc' as never)).toThrow('elect takes an array of names')
})
