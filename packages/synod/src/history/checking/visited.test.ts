import { expect, test } from 'vitest'
import { choose, seeded } from '../../core/index.ts'
import { Meter } from '../limits.ts'
import { CallSet } from './call-set.ts'
import { Visited } from './visited.ts'

// A linearizability search _places_ a history's calls into an order, one by one. `Visited` is the set of configurations
// that it has seen. A configuration is a state's ID, and two sets of the calls placed so far: the completed ones, and
// those with an unknown outcome. `add(completed, hashOfCompleted, unknown, state)` returns true for a new one.
//
// The constructor takes the sizes of the two sets in 32-bit words, and a `Meter`, which here sets no limit on memory.
//
// Goal: the set is exact at any size (a JavaScript Set throws at 2^24 entries). Method: compare it with a Set of
// strings while its tables grow, with forced hash collisions.

/** A bit set with room for `size` calls, in words of 32 bits. */
function setOf(size: number, members: Iterable<number>): CallSet {
  const set = new CallSet(size)
  for (const i of members) set.add(i)
  return set
}

test('each configuration is added once, despite hash collisions and table growth', () => {
  const random = seeded(1)
  const completedWords = 3
  const completedCalls = 32 * completedWords
  const unknownWords = 0
  const noUnknownCalls = setOf(0, [])
  const visited = new Visited(completedWords, unknownWords, new Meter({}))
  const known = new Set<string>()
  const wrong: string[] = []

  for (let i = 0; i < 20_000; i++) {
    const state = choose(random, 40)
    const members = new Set(Array.from({ length: choose(random, 4) }, () => choose(random, completedCalls)))
    const text = `${state} ${[...members].toSorted((a, b) => a - b).join()}`
    // A hash with only two values forces collisions.
    const hash = members.size % 2
    const isNew = visited.add(setOf(completedCalls, members), hash, noUnknownCalls, state)
    const shouldBeNew = !known.has(text)
    if (isNew !== shouldBeNew) wrong.push(text)
    known.add(text)
  }

  expect(wrong).toEqual([])
  expect(known.size).toBeGreaterThan(10_000)
})

// An unknown call that is not placed yet may still be placed later, or never. So a configuration that has placed fewer
// of them has all the options of one that has placed more. It _subsumes_ that one, which need not be searched.
test('a configuration is subsumed by one that has placed a subset of its unknown calls', () => {
  const completedWords = 1
  const unknownWords = 2
  const visited = new Visited(completedWords, unknownWords, new Meter({}))
  // All configurations have the same completed calls and hash. `add` returns false for a subsumed one.
  const completed = setOf(8, [3])
  const hash = 7
  const add = (unknownCalls: number[], { state = 0 } = {}): boolean =>
    visited.add(completed, hash, setOf(40, unknownCalls), state)

  expect(add([1, 35])).toBe(true)
  expect(add([1, 35]), 'the same set').toBe(false)
  expect(add([1, 2, 35]), 'a superset').toBe(false)
  expect(add([1]), 'a subset').toBe(true)
  expect(add([1, 2]), 'a superset of the second set').toBe(false)
  expect(add([2]), 'an unrelated set').toBe(true)
  expect(add([1, 35], { state: 1 }), 'another state').toBe(true)
})

test('a call set tracks its first non-full word and its last non-empty word', () => {
  // `low` is the first word that is not full, and `high` is the last one that is not empty.
  const twoFullWords = Array.from({ length: 64 }, (_, i) => i)
  const set = setOf(96, twoFullWords)
  expect(set).toMatchObject({ low: 2, high: 1 })

  // Call 90 is in word 2, and call 5 in word 0.
  set.add(90)
  expect(set).toMatchObject({ low: 2, high: 2 })
  expect(set.has(90)).toBe(true)
  expect(set.has(89)).toBe(false)

  set.delete(5)
  set.delete(90)
  expect(set).toMatchObject({ low: 0, high: 1 })
  expect(set.has(5)).toBe(false)

  set.add(5)
  expect(set).toMatchObject({ low: 2, high: 1 })
})
