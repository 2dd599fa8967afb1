import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { ProducerWorld } from './producer-world.ts'

// Time is divided into slots, and in each slot it is one producer's turn to make a block. A producer's clock may be a
// little ahead, so a node accepts a block from a third of a slot before that slot begins.
//
// `world.pass(1)` advances to the start of the next slot, and `world.ask(id, call)` runs a call as an event of a node.
// `chain.head` is the ID of a node's newest block.

test('a block is accepted slightly before its slot, but no earlier', () => {
  // b produces the first block while it is cut off, so that the test can deliver it at a chosen time.
  const world = new ProducerWorld(['a', 'b', 'c', 'd'], { rules: { blockInterval: 3000 } })
  world.partition(['b'])
  world.pass(1)
  const block = present(world.node('b').state.produced.block, "it was b's turn")
  const deliverToA = (): void => {
    world.ask('a', (node) => node.receive({ type: 'blocks', blocks: [block], wanted: block.id }, 'b'))
  }
  const slotStart = world.now
  // A third of the block interval.
  const toleranceMs = 1000

  // Set the clock back, so that the block seems to come from the future.
  world.now = slotStart - toleranceMs - 1
  deliverToA()
  expect(world.node('a').chain.head).not.toBe(block.id)

  world.now = slotStart - toleranceMs
  deliverToA()
  expect(world.node('a').chain.head).toBe(block.id)
})
