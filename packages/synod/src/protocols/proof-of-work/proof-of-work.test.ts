import { expect, test } from 'vitest'
import { ManualWorld } from '../../testing/manual-world.ts'
import type { Durable, Message } from './messages.ts'
import { defaultProofOfWorkOptions } from './options.ts'
import { ProofOfWork } from './proof-of-work.ts'

// Goal: a miner that starts late learns of the chain before it can decide blocks of its own.
// Method: no time passes and no periodic announcement is sent, so only a reply can inform it.

// `bits` encodes the target of the proof of work. With this easy one, a block takes only a few hashes.
const genesis = { ...defaultProofOfWorkOptions.genesis, bits: 0x2040_0000 }
const options = { ...defaultProofOfWorkOptions, genesis }

/** The founder has mined ten blocks, and the newcomer has just started. */
function lateStart(): ManualWorld<ProofOfWork, Message, Durable> {
  const world = new ManualWorld<ProofOfWork, Message, Durable>(
    ['founder', 'newcomer'],
    (env, ids) => new ProofOfWork(env, ids, options),
  )

  world.crash('newcomer')
  // Firing the timer `mined` makes a node find its next block.
  for (let height = 1; height <= 10; height++) world.fire('founder', 'mined')
  world.deliverAll()

  world.start('newcomer')
  return world
}

test('a miner that announces an old head is told the current one', () => {
  const world = lateStart()

  world.deliverAll()

  expect(world.node('newcomer').chain.head).toBe(world.node('founder').chain.head)
})

test('a miner whose announcement was lost catches up after its first block', () => {
  const world = lateStart()
  // Drop the messages in flight.
  world.underWay.length = 0

  world.fire('newcomer', 'mined')
  world.deliverAll()

  expect(world.node('newcomer').chain.head).toBe(world.node('founder').chain.head)
})

test('an announcement of the current head gets no reply', () => {
  const world = lateStart()
  world.deliverAll()

  // The timer `head` makes a node announce its head.
  world.fire('newcomer', 'head')
  world.deliverAll(({ to }) => to === 'founder')

  expect(world.underWay).toEqual([])
})
