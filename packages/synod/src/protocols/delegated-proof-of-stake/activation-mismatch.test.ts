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

// The option `safeElectionsFrom` is the slot (the number of a producer's turn) at which a chain leaves the election
// rules of earlier releases. Goal: a node whose value differs from that of the others is told so, and can recover.
//
// A string such as 'abcd' stands for the nodes a, b, c and d. `chainBegunWith(option)` runs a chain with those
// producers to slot 10, and `restartWith(option)` restarts all nodes. In `scheduleAfterVote`, a node with a tenth of
// the stake votes for new producers, which succeeds only under the earlier rules.

test('a producer that has missed the change of rules rejoins the chain once it restarts with the option', () => {
  // a and b are the producers, so finality needs both. Each start of a node reads `options` again.
  const options = { ...chainOptions('ab', { a: 9, f: 1 }), safeElectionsFrom: Infinity }
  const world = startProducers('abf', options)
  world.runFor(10.5 * turn)

  // b is not restarted, so it keeps the earlier rules.
  options.safeElectionsFrom = 12
  for (const id of ['a', 'f']) restart(world, id)
  world.runFor(4 * turn)
  // Only b takes this vote for an election. It waits for the producers x and y, which do not exist, so finality stalls.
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
  // The nodes store the slot, so the option can be dropped again. But e then has no way to know it.
  restartWith(slot)
  restartWith(undefined)

  restartWithEmptyDisk(world, 'e')

  const anyProducer = '[a-d]'
  const advice = new RegExp(`the same safeElectionsFrom as the others \\(${anyProducer} has ${slot}`)
  expect(() => world.runFor(4 * turn)).toThrow(advice)

  restartWith(slot)
  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  expect(world.node('e').chain.head).toBe(world.node('a').chain.head)
})

test('one producer of four cannot stop a node by reporting other rules', () => {
  const { world } = chainBegunWith(undefined)

  // A node stops if over a third of the producers report other rules, as `dissenters`. But a counts only once, and f is
  // not a producer.
  for (const from of ['a', 'a', 'f'])
    world.ask('e', (node) => node.receive({ type: 'rules', safeElectionsFrom: 9 }, from))

  expect(world.node('e').state.dissenters).toEqual(['a'])
})
