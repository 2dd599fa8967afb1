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
import type { Durable } from './messages.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// Goal: a chain of release 0.2.0 elects the winners of a vote at once, until the slot `readyProducersFrom` that its
// operators choose. From then on, they must first show that they run. A vote for x, which is absent, shows which rule
// applies.

interface Chain {
  readonly world: Producers
  /** Restarts these nodes, by default all, with this option. */
  readonly restartWith: (readyProducersFrom: number | undefined, names?: string) => void
}

/** A chain in slot 6, with the producers a to d. With `Infinity`, its journals are those that 0.2.0 wrote. */
function chainBegunWith(readyProducersFrom: number | undefined): Chain {
  const options = { ...chainOptions('abcd', { a: 1 }), readyProducersFrom }
  const world = startProducers('abcde', options as DelegatedProofOfStakeOptions)
  world.runFor(6.5 * turn)

  const restartWith = (slot: number | undefined, names = 'abcde'): void => {
    options.readyProducersFrom = slot
    for (const id of names) restart(world, id)
  }
  return { world, restartWith }
}

/** a, the only holder, votes for these producers. Returns the schedule twelve turns later. */
function scheduleAfterVote(world: Producers, names: string): string {
  vote(world, 'a', names)
  world.runFor(12 * turn)
  return scheduleOf(world.node('a'))
}

test('a new chain requires readiness, also after a restart', () => {
  const { world, restartWith } = chainBegunWith(undefined)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'abcx')).toBe('abcd')
})

test('a chain of 0.2.0 keeps its rule without the option', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'abcx')).toBe('abcx')
  expect(world.disk('a').map(({ type }) => type)).not.toContain('readyRules')
})

test('the rule begins at the chosen slot, and stays if the option is then omitted', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  // Block 7 holds the election, which is still waiting to become irreversible in slot 9.
  restartWith(9)
  expect(scheduleAfterVote(world, 'abcx')).toBe('abcx')

  restartWith(undefined)
  expect(scheduleAfterVote(world, 'abcy')).toBe('abcx')
  expect(scheduleAfterVote(world, 'abce')).toBe('abce')
})

test('a slot before a stored election is refused, and the chain still opens without it', () => {
  const { world, restartWith } = chainBegunWith(Infinity)
  scheduleAfterVote(world, 'bcde')
  const { head } = world.node('a').chain

  expect(() => restartWith(5)).toThrow(/^readyProducersFrom: 5 would make the irreversible block of slot \d+ invalid/)

  restartWith(undefined)
  expect(world.node('a').chain.head).toBe(head)
})

test('a node that joins a chain of 0.2.0 without the option is told to use it', () => {
  const { world, restartWith } = chainBegunWith(Infinity)
  const disk = world.disk('e') as Durable[]
  disk.length = 0

  restartWith(undefined, 'e')
  expect(() => world.runFor(2 * turn)).toThrow(/the same readyProducersFrom as the others \([a-d] has Infinity/)

  restartWith(Infinity, 'e')
  expect(scheduleAfterVote(world, 'bcde')).toBe('bcde')
  expect(world.node('e').chain.head).toBe(world.node('a').chain.head)
})

test('a node that has missed the switch runs until its slot, and is then told', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  restartWith(12, 'abcd')
  world.runFor(5 * turn)
  expect(headOf(world.node('e')).block.slot).toBe(11)

  expect(() => world.runFor(3 * turn)).toThrow(/the same readyProducersFrom as the others \([a-d] has 12/)
})

test('the option must be a slot, and be spelled correctly', () => {
  const misspelled = { ...chainOptions('a', {}), readyProducerFrom: 7 }

  expect(() => chainBegunWith(-1)).toThrow('readyProducersFrom must be a slot number')
  expect(() => startProducers('a', misspelled)).toThrow('did you mean `readyProducersFrom`?')
})
