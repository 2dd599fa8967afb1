import { readFileSync } from 'node:fs'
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
import { Reader } from '../../core/index.ts'
import { delegatedProofOfStakeCodec } from './codec.ts'
import type { Durable } from './messages.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// Goal: a stored chain keeps the unsafe election rules of earlier releases until its operators choose the slot from
// which the safe rules apply, `safeElectionsFrom`. A slot is the number of a producer's turn.
//
// Method: the node f, which has a tenth of the stake, is the only one to vote for new producers. Under the earlier
// rules, the first voter decides alone, so the schedule of producers changes. Under the safe rules, f has too little
// stake, so the schedule stays. A string such as 'abcd' stands for the producers a, b, c and d.

interface Chain {
  readonly world: Producers
  /** Restarts every node with this option. */
  readonly restartWith: (safeElectionsFrom: number | undefined) => void
}

/**
 * A chain in slot 10, with the producers 'abcd'. With `Infinity`, its journals are those that earlier releases wrote.
 */
function chainBegunWith(safeElectionsFrom: number | undefined): Chain {
  const options = { ...chainOptions('abcd', { a: 9, f: 1 }), safeElectionsFrom }
  const world = startProducers('abcdef', options as DelegatedProofOfStakeOptions)
  world.runFor(10.5 * turn)

  const restartWith = (slot: number | undefined): void => {
    options.safeElectionsFrom = slot
    for (const id of world.ids) restart(world, id)
  }
  return { world, restartWith }
}

/** f votes for these producers. Returns the schedule twelve turns later. */
function scheduleAfterVote(world: Producers, names: string): string {
  vote(world, 'f', names)
  world.runFor(12 * turn)
  return scheduleOf(world.node('a'))
}

test('a chain that 467ed4c1 has stored, with forks and early handovers, opens at the same head', () => {
  // The file has the journal records of one node, which the build of that commit wrote, and the state that they led to.
  const stored = JSON.parse(readFileSync(new URL('testdata/stored-chain.json', import.meta.url), 'utf8'))
  const options = chainOptions('abcd', { a: 3, b: 2, e: 2, f: 1 })
  const world = startProducers('abcdef', options)
  world.crash(stored.node)
  const disk = world.disk(stored.node) as Durable[]
  disk.length = 0
  for (const text of stored.records)
    disk.push(delegatedProofOfStakeCodec.readRecord(new Reader(Buffer.from(text, 'base64'))))

  world.start(stored.node)

  const node = world.node(stored.node)
  expect(node.chain.head).toBe(stored.head)
  expect(node.state.decided).toHaveLength(stored.decided)
  expect(headOf(node).schedule).toEqual(stored.schedule)
  expect(disk, 'it writes nothing that the earlier release cannot read').toHaveLength(stored.records.length)
})

test('a new chain has the safe rules, also after a restart', () => {
  const { world, restartWith } = chainBegunWith(undefined)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'cdef')).toBe('abcd')
})

test('a stored chain keeps the earlier rules without the option', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  const types = new Set(world.disk('f').map(({ type }) => type))
  expect([...types].toSorted(), 'earlier releases can read it').toEqual(['block', 'decided', 'produced'])
})

test('the safe rules begin at the chosen slot, and stay if the option is then omitted', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  // The first vote comes in slot 10, so it succeeds.
  restartWith(25)
  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')

  // The second vote comes in slot 26, so it changes nothing.
  restartWith(undefined)
  world.runFor(4 * turn)
  expect(scheduleAfterVote(world, 'abef')).toBe('cdef')
})

test('an election that is waiting at the chosen slot ends under the rules that held it', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  // Block 11 holds the election, but the new producers have not taken office by slot 13.
  restartWith(13)

  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  // The safe rules would have raised the term to `electedAt`.
  expect(headOf(world.node('a'))).toMatchObject({ electedAt: 11, term: 0 })
})

test('a past slot is accepted if no election has happened since', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  restartWith(0)

  expect(scheduleAfterVote(world, 'cdef')).toBe('abcd')
})

test('a slot before a stored election is refused, and the chain still opens without it', () => {
  const { world, restartWith } = chainBegunWith(Infinity)
  scheduleAfterVote(world, 'cdef')
  const { head } = world.node('a').chain

  expect(() => restartWith(5)).toThrow(
    /safeElectionsFrom: 5 would make the irreversible block of slot \d+ invalid.* a slot in the future/,
  )

  restartWith(undefined)
  expect(world.node('a').chain.head).toBe(head)
})

test('the safe rules cannot be withdrawn after they have decided an election', () => {
  const { world, restartWith } = chainBegunWith(undefined)
  scheduleAfterVote(world, 'cdef')

  expect(() => restartWith(Infinity)).toThrow('This node has used the safe rules since slot 0.')
})

test('a producer that has missed the change returns with its disk', () => {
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

test('a misspelled option is refused', () => {
  const options = { ...chainOptions('a', {}), safeElectionFrom: 7 }

  expect(() => startProducers('a', options)).toThrow('did you mean `safeElectionsFrom`?')
})

/** Restarts e with an empty disk. */
function wipe(world: Producers): void {
  world.crash('e')
  const disk = world.disk('e') as Durable[]
  disk.length = 0
  world.start('e')
}

test.each([Infinity, 25])('a node that joins a stored chain without the option is told to use %d', (slot) => {
  const { world, restartWith } = chainBegunWith(Infinity)
  restartWith(slot)
  restartWith(undefined)

  wipe(world)

  // The two dots match an opening parenthesis and the name of a producer.
  expect(() => world.runFor(4 * turn)).toThrow(new RegExp(`the same safeElectionsFrom as the others .. has ${slot}`))

  restartWith(slot)
  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  expect(world.node('e').chain.head).toBe(world.node('a').chain.head)
})

test('one producer of four cannot stop a node by reporting other rules', () => {
  const { world } = chainBegunWith(undefined)

  // A node stops if over a third of the producers dissent. But a counts only once, and f is not a producer.
  for (const from of ['a', 'a', 'f'])
    world.ask('e', (node) => node.receive({ type: 'rules', safeElectionsFrom: 9 }, from))

  expect(world.node('e').state.dissenters).toEqual(['a'])
})

// The last value is a Unix timestamp, which an operator might pass by mistake.
test.each([-1, 1.5, Number.NaN, '7', 1_798_698_000])('%j is not a slot', (slot) => {
  expect(() => chainBegunWith(slot as number)).toThrow('safeElectionsFrom must be a slot number')
})
