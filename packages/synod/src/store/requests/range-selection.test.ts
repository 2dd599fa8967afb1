import { expect, test } from 'vitest'
import { errors, putOf, rangeOf, sortOrders, sortTargets, Store } from '../index.ts'
import type { KeyValue, RangeRequest } from '../index.ts'

// Goal: a sorted or filtered range is correct, although it holds little more than its result in memory. For that, the
// store collects candidates in batches of at least 256, and sorts after each batch. Method: enough keys for several
// batches, with many ties.

// The store has the 2,000 keys '1000' to '2999', written in a scrambled order. Half of them are put twice, and there
// are only 11 different values.
const store = new Store()
for (let i = 0; i < 3000; i++) store.apply(putOf(Buffer.from(`${1000 + ((i * 7) % 2000)}`), Uint8Array.of(i % 11)))

/** A request for all keys: it starts at the lowest key, and a range end of one zero byte means no upper bound. */
const rangeWith = (options: Partial<RangeRequest>): RangeRequest =>
  rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0), ...options })

/** Reads all keys with these options. `pairsMax` limits how many pairs the store may hold for the result. */
function pairs(options: Partial<RangeRequest>, pairsMax?: number): readonly KeyValue[] {
  const result = store.range(rangeWith(options), pairsMax)
  return result.type === 'range' ? result.kvs : expect.unreachable(result.message)
}

// Each case has a sort target, and a function that gives the number by which a pair should be sorted.
test.each<[keyof typeof sortTargets, (kv: KeyValue) => number]>([
  ['key', ({ key }) => Number(String.fromCharCode(...key))],
  ['version', ({ version }) => version],
  ['modRevision', ({ modRevision }) => modRevision],
  ['value', ({ value }) => value[0] ?? 0],
])('a limited range sorted by %s is a prefix of the whole sorted range', (target, numberOf) => {
  for (const sortOrder of [sortOrders.ascend, sortOrders.descend]) {
    const direction = sortOrder === sortOrders.ascend ? 1 : -1
    const sorted = pairs({}).toSorted((a, b) => direction * (numberOf(a) - numberOf(b)))

    for (const limit of [1, 300, 2000]) {
      const limited = pairs({ sortTarget: sortTargets[target], sortOrder, limit }, limit)
      expect(limited).toEqual(sorted.slice(0, limit))
    }
  }
})

test('values that differ only late, or only in length, sort bytewise', () => {
  // The sort first compares a number made of a value's first six bytes, which is the same for the first five values.
  const values = [[], [0], [0, 0], [0, 0, 0, 0, 0, 0, 0], [0, 0, 0, 0, 0, 0, 1], [0, 0, 0, 0, 0, 1], [255]]
  const other = new Store()
  // The keys are in the opposite order to the values.
  for (const [i, value] of values.entries()) other.apply(putOf(Uint8Array.of(9 - i), Uint8Array.from(value)))

  const result = other.range(rangeWith({ sortTarget: sortTargets.value }))

  expect(result).toMatchObject({ type: 'range', kvs: values.map((value) => ({ value: Uint8Array.from(value) })) })
})

test('a result with more than pairsMax pairs is rejected', () => {
  // The last argument is `pairsMax`. All 2,000 pairs fit into 2,000, but not into 1,999.
  expect(store.range(rangeWith({ sortOrder: sortOrders.descend }), 1999)).toBe(errors.tooManyPairs)
  expect(pairs({ sortOrder: sortOrders.descend }, 2000)).toHaveLength(2000)

  // Only the pairs that pass the filter count. It selects the keys of the last ten puts.
  expect(store.range(rangeWith({ minModRevision: store.revision - 9 }), 9)).toBe(errors.tooManyPairs)
  expect(store.range(rangeWith({ minModRevision: store.revision - 9 }), 10)).toMatchObject({ count: 2000, more: false })

  // The ranges of a transaction count together.
  const twice = { type: 'txn', compare: [], success: [rangeWith({}), rangeWith({})], failure: [] } as const
  expect(store.read(twice, 3999)).toBe(errors.tooManyPairs)
})
