import { expect, test } from 'vitest'
import {
  expectOneChain,
  four,
  produce,
  turnMs,
} from '../../../test/fixtures/delegated-proof-of-stake/rival-branches.ts'
import { ProducerWorld } from './producer-world.ts'

// Honest producers never make two branches irreversible. Slot 1 is b's turn to make a block, then come c, d, a, and b
// again. With each block, its producer also _confirms_ the blocks of that branch, but never a height that it has
// confirmed on another branch. A block becomes final in two stages:
//
// 1. It is _proposed_ once three of the four producers have confirmed it.
// 2. It is _irreversible_, or decided, once three have shown with a later block that they know it to be proposed.
//
// A node follows the branch with the highest proposed block, and among those the longest. `produce(world, 'bcd',
// 'bcb')` connects only b, c and d, and lets b, c and again b make a block. `world.pass(n)` lets n normal turns pass.
// `expectOneChain` heals the network, and checks that all nodes go on deciding blocks on top of the same first one.

test('producers do not leave a proposed block for a longer branch', () => {
  const world = new ProducerWorld(four)

  // The blocks of b, c and d confirm block 1, so it is proposed. With their latest blocks, d and b show that they know
  // it. c is the third to show that, but is cut off by then. So only c decides the block.
  produce(world, 'bcd', 'bcdb')
  produce(world, 'c', 'c')
  expect(world.nodes.map(({ state }) => state.decided.length)).toEqual([0, 0, 1, 0])

  // a builds a longer branch alone. If b and d switched to it, the three would make it irreversible too.
  produce(world, 'a', 'aaaaa')
  produce(world, 'abd', 'bdabdabda')

  expectOneChain(world)
})

test('a producer does not leave a block that it has just proposed, while its disk is slow', () => {
  const world = new ProducerWorld(four)
  produce(world, 'bcd', 'bc')

  // Lets `turns` turns pass, gives d its turn, and returns the slot of the newest block that d has made. A producer
  // adds its block to its own tree only when a message to itself says that the block is durable. That message is not
  // delivered here, as with a slow disk.
  const takeTurnOfDAfter = (turns: number): number => {
    world.now += turns * turnMs
    world.fire('d', 'turn')
    return world.node('d').state.produced.block.slot
  }

  // d's block in slot 3 is the third confirmation of block 1. At d's next turn, in slot 7, that block is still not in
  // its tree. A new block would start a branch without it, so d must skip the turn.
  const newestAfterSlot3 = takeTurnOfDAfter(1)
  expect(newestAfterSlot3).toBe(3)
  const newestAfterSlot7 = takeTurnOfDAfter(4)
  expect(newestAfterSlot7).toBe(3)
})

test('producers that have confirmed a higher rival block do not make a lower one irreversible', () => {
  const world = new ProducerWorld(four)

  // The first branch. Only d knows that its block 1 is proposed.
  produce(world, 'bcd', 'bc')
  produce(world, 'd', 'd')

  // a builds a longer rival, to which b and c switch. Only c knows that block 3 of the rival is proposed.
  produce(world, 'a', 'aaa')
  produce(world, 'abc', 'b')
  produce(world, 'c', 'c')

  // b and a learn from d that block 1 is proposed, and build on the first branch. Three producers have now shown that
  // they know it. But a and b have confirmed higher blocks of the rival, so they must not count.
  produce(world, 'abd', 'b')
  produce(world, 'a', 'a')

  // c returns with the higher proposed block, and the rival becomes irreversible.
  produce(world, 'bcd', 'bcdbcdbcd')

  expectOneChain(world)
})

test('a producer resumes if its clock was set back while its block waited for the disk', () => {
  const world = new ProducerWorld(four)

  // Without a, no block is proposed unless b takes part.
  world.crash('a')
  world.pass(8)

  // b makes a block. When that block is durable, it seems to come from the future, so b itself drops it.
  world.now += turnMs
  world.fire('b', 'turn')
  world.now -= turnMs / 2
  world.deliverAll()
  world.now += turnMs / 2
  world.pass(24)

  expectOneChain(world)
})
