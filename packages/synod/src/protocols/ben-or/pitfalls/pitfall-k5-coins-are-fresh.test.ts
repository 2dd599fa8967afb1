import { expect, test } from 'vitest'
import type { NodeId } from '../../../core/index.ts'
import { ManualWorld } from '../../../testing/manual-world.ts'
import { BenOr } from '../ben-or.ts'
import type { Durable, Message } from '../messages.ts'
import { defaultBenOrOptions } from '../options.ts'

// Goal: each node tosses at most one coin per round, only after the votes have arrived, and only if it needs one.
// Method: an environment that records each toss.
//
// In each round, a node sends a report and then a proposal, and here waits for two of each. It tosses a coin if none
// of the proposals has a value, which happens when the reports differ.

function recordingWorld(tosses: string[]): ManualWorld<BenOr, Message, Durable> {
  const world = new ManualWorld<BenOr, Message, Durable>(
    ['a', 'b', 'c'],
    (env, all) => new BenOr(env, all, { ...defaultBenOrOptions, f: 1 }),
    {
      coin: (id: NodeId) => {
        tosses.push(`${id} in round ${world.node(id).state.round}`)
        return 0
      },
    },
  )
  return world
}

test('the coin is tossed once, after enough proposals have arrived', () => {
  const tosses: string[] = []
  const world = recordingWorld(tosses)
  world.ask('a', (benOr) => benOr.propose(0))
  world.ask('b', (benOr) => benOr.propose(1))

  // The reports differ, but each node has only one proposal so far.
  world.deliverAll(({ message }) => message.type === 'report')
  world.deliverAll(({ from, message }) => from === 'a' && message.type === 'proposal')
  expect(tosses).toEqual([])

  world.deliverAll(({ message }) => message.type === 'proposal' && message.round === 1)
  expect(tosses).toEqual(['a in round 1', 'b in round 1'])
})

test('no coin is tossed in a round that decides', () => {
  const tosses: string[] = []
  const world = recordingWorld(tosses)

  for (const id of world.ids) world.ask(id, (benOr) => benOr.propose(1))
  world.deliverAll()

  expect(world.decided).toHaveLength(3)
  expect(tosses).toEqual([])
})
