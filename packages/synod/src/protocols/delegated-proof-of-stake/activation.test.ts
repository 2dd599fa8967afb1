import { expect, test } from 'vitest'
import {
  chainOptions,
  headOf,
  startProducers,
  turn,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { chainBegunWith, scheduleAfterVote } from '../../../test/fixtures/delegated-proof-of-stake/rule-activation.ts'

// Goal: a stored chain keeps the unsafe election rules of earlier releases until its operators choose the slot from
// which the safe rules apply, `safeElectionsFrom`. A slot is the number of a producer's turn.
//
// `chainBegunWith(from)` runs a chain to slot 10, with the producers a, b, c and d. `restartWith(from)` restarts all
// nodes. Both take the value of `safeElectionsFrom`: undefined omits the option, and `Infinity` means "never", which
// gives a chain like one that an earlier release has stored.
//
// `scheduleAfterVote(world, 'cdef')` lets a node with a tenth of the stake vote for c, d, e and f, and returns the
// producers twelve turns later. That shows which rules apply. Under the earlier rules, the first voter decides alone,
// so it returns 'cdef'. Under the safe rules, the producers stay the same.

test('a new chain has the safe rules, also after a restart', () => {
  const { world, restartWith } = chainBegunWith(undefined)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'cdef')).toBe('abcd')
})

test('a stored chain keeps the earlier rules without the option', () => {
  const { world, restartWith } = chainBegunWith(Infinity)

  restartWith(undefined)

  expect(scheduleAfterVote(world, 'cdef')).toBe('cdef')
  // The journal has only the record types that earlier releases know.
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
  // `electedAt` is the height of the election. `term` ranks competing branches, and only the safe rules raise it: under
  // them it would be 11 too.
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

test('a misspelled option is refused', () => {
  const options = { ...chainOptions('a', {}), safeElectionFrom: 7 }

  expect(() => startProducers('a', options)).toThrow('did you mean `safeElectionsFrom`?')
})

// The last value is a Unix timestamp, which an operator might pass by mistake.
test.each([-1, 1.5, Number.NaN, '7', 1_798_698_000])('%j is not a slot', (slot) => {
  expect(() => chainBegunWith(slot as number)).toThrow('safeElectionsFrom must be a slot number')
})
