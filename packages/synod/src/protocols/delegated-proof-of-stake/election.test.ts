import { expect, test } from 'vitest'
import { chainOptions } from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { electedSchedule } from './election.ts'

// Each stakeholder votes for several names, and each of those names gets the holder's full stake. A holder that has not
// voted supports the current producers. The names with the most stake win the seats, but a newcomer also needs more
// than a third of all stake.
//
// A current producer keeps its seat unless it is outranked. The exception is a _clear result_, in which every name has
// either more than a third of the stake or none at all. The producers without support then lose their seats.

interface Election {
  readonly stakes: Record<string, number>
  /** The names for which each holder has voted, as single letters. */
  readonly votes: Record<string, string>
  readonly seats?: number
  /** The names that are excluded for misbehavior. */
  readonly barred?: string
}

/** Counts an election while a, b, c and d are the producers. Returns the winners in alphabetical order. */
function winners({ stakes, votes, seats = 4, barred = '' }: Election): string {
  const options = { ...chainOptions('abcd', stakes), producers: seats }
  // The schedule is the list of producers, and a choice is one holder's vote.
  const { schedule } = options.genesis
  const choices = Object.entries(votes).map(([holder, names]) => {
    return [holder, { holder, producers: names.split(''), sequence: 1, signature: new Uint8Array() }] as const
  })

  const elected = electedSchedule({ schedule, choices: Object.fromEntries(choices), barred: barred.split('') }, options)
  // The result is undefined if the current producers stay.
  return (elected ?? schedule).toSorted().join('')
}

test('the first voter does not decide alone', () => {
  expect(winners({ stakes: { large: 6, small: 4 }, votes: { small: 'wxyz' } })).toBe('abcd')
})

test('a small holder cannot fill vacant seats', () => {
  expect(winners({ stakes: { large: 2, small: 1 }, votes: { small: 'uvwxyz' }, seats: 21 })).toBe('abcd')
})

test('more than a third of the stake fills a vacant seat', () => {
  expect(winners({ stakes: { large: 199, small: 100 }, votes: { small: 'x' }, seats: 21 })).toBe('abcdx')
})

test('a small holder cannot fill the seats that the others leave empty', () => {
  // x and y have some support, but less than a third. So the result is not clear, and c and d keep their seats.
  expect(winners({ stakes: { large: 99, small: 1 }, votes: { large: 'ab', small: 'xy' } })).toBe('abcd')
})

test('a small holder does not become the only producer when the others disagree', () => {
  // Only a has more than a third, with 34 of 100. But b and c have some support, so the result is not clear.
  const stakes = { p: 33, q: 33, r: 33, small: 1 }

  expect(winners({ stakes, votes: { p: 'a', q: 'b', r: 'c', small: 'a' } })).toBe('abcd')
})

test('the first voter does not choose among more initial producers than there are seats', () => {
  // d has the most support, and would be the only producer if the schedule were cut down to the one seat.
  expect(winners({ stakes: { large: 99, small: 1 }, votes: { small: 'd' }, seats: 1 })).toBe('abcd')
})

test('a majority replaces a producer', () => {
  expect(winners({ stakes: { large: 51, small: 49 }, votes: { large: 'abcx' } })).toBe('abcx')
})

test('a producer keeps its seat in a tie', () => {
  // p supports the newcomer "A", and q supports d by not voting. A tie that went by name would be won by "A".
  expect(winners({ stakes: { p: 1, q: 1 }, votes: { p: 'abcA' } })).toBe('abcd')
})

test('all holders together can shrink the schedule', () => {
  expect(winners({ stakes: { p: 1, q: 1 }, votes: { p: 'abc', q: 'abc' } })).toBe('abc')
})

test('a name that a vote repeats counts once', () => {
  expect(winners({ stakes: { large: 3, small: 1 }, votes: { small: 'xxxx' } })).toBe('abcd')
})

test('a barred producer loses its seat, even in a chain without stake', () => {
  expect(winners({ stakes: {}, votes: {}, barred: 'b' })).toBe('acd')
})
