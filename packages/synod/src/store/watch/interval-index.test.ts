import fc from 'fast-check'
import { expect, test } from 'vitest'
import { IntervalIndex } from './interval-index.ts'
import type { Interval } from '../mvcc/key-text.ts'

// Goal: after any additions and removals, the index finds the same items as a linear scan. Method: random intervals
// over a few keys, so that many share a start, an end, or both.

/** A short key. */
const aKey = fc.string({ unit: fc.constantFrom('\0', 'a', 'b'), maxLength: 3 })
/** An interval of exactly one key, or one between any two keys. The end is exclusive, and undefined means no bound. */
const anInterval: fc.Arbitrary<Interval> = fc.oneof(
  aKey.map((start) => ({ start, end: `${start}\0` })),
  fc.record({ start: aKey, end: fc.option(aKey, { nil: undefined }) }),
)

/** An item is its index in the list. All are added, and those that do not stay are then removed. */
const someItems = fc.array(fc.record({ interval: anInterval, stays: fc.boolean() }), { maxLength: 60, size: 'max' })

function contains({ start, end }: Interval, key: string): boolean {
  return start <= key && (end === undefined || key < end)
}

test('a lookup finds exactly the items whose intervals contain the key, once each', () => {
  fc.assert(
    fc.property(someItems, fc.array(aKey), (items, keys) => {
      const index = new IntervalIndex<number>()
      for (const [item, { interval }] of items.entries()) index.add(interval, item)
      for (const [item, { interval, stays }] of items.entries()) if (!stays) index.remove(interval, item)

      for (const key of keys) {
        const found: number[] = []
        index.find(key, (item) => found.push(item))

        const expected = items.flatMap(({ interval, stays }, item) => (stays && contains(interval, key) ? [item] : []))
        expect(found.toSorted((a, b) => a - b)).toEqual(expected)
      }
    }),
  )
})

test('a lookup visits only a few of 5,000 intervals', () => {
  const index = new IntervalIndex<number>()
  const keyOf = (i: number): string => String(i).padStart(6, '0')

  // The getter counts how often the index looks at an interval.
  let compared = 0
  for (let i = 0; i < 5000; i++) {
    const interval = {
      get start() {
        compared++
        return keyOf(i)
      },
      end: keyOf(i + 2),
    }
    index.add(interval, i)
  }

  compared = 0
  const found: number[] = []
  index.find(keyOf(2500), (item) => found.push(item))

  // Interval i holds the keys i and i + 1, so two intervals contain the key.
  expect(found).toEqual([2499, 2500])
  expect(compared).toBeLessThan(200)
})
