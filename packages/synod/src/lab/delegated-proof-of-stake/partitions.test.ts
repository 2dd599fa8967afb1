import { expect, test } from 'vitest'
import { ProducerWorld } from './producer-world.ts'

// After a partition, the producers of delegated proof of stake converge on one chain, and go on deciding blocks.
//
// `world.pass(n)` lets n producers' turns go by, and delivers all messages. In a node's state, `applied` is its current
// chain, and `decided` is the irreversible part.

const four = ['a', 'b', 'c', 'd']

test('a producer leaves its longer branch for one on which it was elected as the only producer', () => {
  const world = new ProducerWorld(four, { rules: { producers: 1 } })
  for (const id of four) world.ask(id, (node) => void node.elect(['c']))
  world.deliverAll()
  world.partition(['c'], ['a', 'b', 'd'])

  // The others elect c, and stop producing as soon as that schedule begins. c does not see it begin, and keeps its old
  // turns, so its own branch grows longer.
  world.pass(60)
  const a = world.node('a').state
  const c = world.node('c').state
  expect(c.applied.length).toBeGreaterThan(a.applied.length)
  const decidedBefore = a.decided.length

  world.heal()
  world.pass(30)
  expect(new Set(world.nodes.map(({ chain }) => chain.head)).size).toBe(1)
  expect(a.decided.length).toBeGreaterThan(decidedBefore)
})

test('two of four producers make no block irreversible, and all converge after the partition', () => {
  const world = new ProducerWorld(four)
  const decidedCount = (id: string): number => world.node(id).state.decided.length

  world.partition(['a', 'b'], ['c', 'd'])
  world.pass(24)
  expect(four.map(decidedCount)).toEqual([0, 0, 0, 0])

  world.heal()
  world.pass(24)
  expect(new Set(world.nodes.map(({ chain }) => chain.head)).size).toBe(1)
  expect(Math.min(...four.map(decidedCount))).toBeGreaterThan(20)
})
