import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { ProducerWorld } from './producer-world.ts'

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
  const toleranceMs = 1000

  world.now = slotStart - toleranceMs - 1
  deliverToA()
  expect(world.node('a').chain.head).not.toBe(block.id)

  world.now = slotStart - toleranceMs
  deliverToA()
  expect(world.node('a').chain.head).toBe(block.id)
})
