import { expect, test } from 'vitest'
import { ProducerWorld } from './producer-world.ts'

// After a partition, the producers of delegated proof of stake converge on one chain, and go on deciding blocks.
//
// `world.pass(n)` lets n producers' turns go by, and delivers all messages. In a node's state, `applied` is its current
// chain, and `decided` is the irreversible part.

const four = ['a', 'b', 'c', 'd']

test('a producer leaves its longer branch for one on which it was elected as the only producer', () => {
  // All four start as producers, but an election has only one winner. Everybody votes for c, which is then cut off.
  const world = new ProducerWorld(four, { rules: { producers: 1 } })
  // c's block in the second turn shows that it runs.
  world.pass(2)
  for (const id of four) world.ask(id, (node) => void node.elect(['c']))
  world.deliverAll()
  world.partition(['c'], ['a', 'b', 'd'])

  // On the others' branch, the election takes effect. Only c may produce there from then on, so that branch stops
  // growing. On c's own branch it does not take effect, so c keeps its old turns, and that branch grows longer.
  world.pass(60)
  const a = world.node('a').state
  const c = world.node('c').state
  expect(c.applied.length).toBeGreaterThan(a.applied.length)
  const decidedBefore = a.decided.length

  // All nodes must end up with the same newest block, and decide more. `a` is a live view of the node's state.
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
  // The 24 turns since the partition have each added a block, and all but the newest few are irreversible.
  expect(Math.min(...four.map(decidedCount))).toBeGreaterThan(20)
})
