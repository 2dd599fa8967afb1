import { expect, test } from 'vitest'
import {
  chainOptions,
  restart,
  startProducers,
  turn,
  vote,
  type Producers,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { chainBegunWith, scheduleAfterVote } from '../../../test/fixtures/delegated-proof-of-stake/rule-activation.ts'
import type { Durable } from './messages.ts'

// Stakeholders elect the _producers_, which take turns to make blocks. A _slot_ is the number of such a `turn`. The
// option `safeElectionsFrom` is the slot at which a chain leaves the election rules of earlier releases, and `Infinity`
// means never. The rules can be told apart by a vote of f, which has a tenth of the stake: only under the earlier rules
// is that enough to elect new producers.
//
// Goal: a node whose option differs from that of the others is told so, and can recover.
//
// A string such as 'abcd' stands for the nodes a, b, c and d. `chainBegunWith(option)` runs the nodes a to f to slot
// 10, with a to d as producers, and `restartWith(option)` restarts them all. `scheduleAfterVote` lets f vote for the
// given producers, and returns those in office twelve turns later.

test('a producer that has missed the change of rules rejoins the chain once it restarts with the option', () => {
  // a and b are the producers, so a block becomes final (`decided`) only with both. a has 9 units of stake, and f has
  // 1. Each start of a node reads `options` again.
  const options = { ...chainOptions('ab', { a: 9, f: 1 }), safeElectionsFrom: Infinity }
  const world = startProducers('abf', options)
  world.runFor(10.5 * turn)

  // In slot 10, a and f are told to switch at slot 12. b is not restarted, so it keeps the earlier rules.
  options.safeElectionsFrom = 12
  for (const id of ['a', 'f']) restart(world, id)
  world.runFor(4 * turn)

  // Only under b's rules does this vote elect x and y. b waits for them, but they do not exist, so finality stalls.
  vote(world, 'f', 'xy')
  world.runFor(20 * turn)
  const stalledAt = world.node('a').state.decided.length

  // The first restart gives b the new option. The second checks that b can read the journal that it has then written.
  restart(world, 'b')
  world.runFor(20 * turn)
  restart(world, 'b')
  world.runFor(4 * turn)

  expect(world.node('a').state.decided.length).toBeGreaterThan(stalledAt + 10)
  expect(world.node('b').chain.head).toBe(world.node('a').chain.head)
})

function restartWithEmptyDisk(world: Producers, id: string): void {
  world.crash(id)
  const disk = world.disk(id) as Durable[]
  disk.length = 0
  world.start(id)
}

test.each([Infinity, 25])('a node that joins a stored chain without the option is told to use %d', (slot) => {
  const { world, restartWith } = chainBegunWith(Infinity)
  // The nodes store the slot in their journals, so the option can be dropped again. But once e has lost its disk, it
  // has no way to know the slot.
  restartWith(slot)
  restartWith(undefined)

  restartWithEmptyDisk(world, 'e')

  const anyProducer = '[a-d]'
  const advice = new RegExp(`the same safeElectionsFrom as the others \\(${anyProducer} has ${slot}`)
  expect(() => world.runFor(4 * turn)).toThrow(advice)

  // With the option, e follows the others. The vote comes before slot 25, so it succeeds in both cases.
  restartWith(slot)
  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  expect(world.node('e').chain.head).toBe(world.node('a').chain.head)
})

test('one producer of four cannot stop a node by reporting other rules', () => {
  const { world } = chainBegunWith(undefined)

  // A node lists the producers that report other rules as `dissenters`, and stops if they are over a third: here, two
  // of four. These three reports must not suffice, because a counts only once, and f is not a producer.
  for (const from of ['a', 'a', 'f'])
    world.ask('e', (node) => node.receive({ type: 'rules', safeElectionsFrom: 9 }, from))

  expect(world.node('e').state.dissenters).toEqual(['a'])
})
