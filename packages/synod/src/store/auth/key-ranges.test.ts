import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyRanges } from './key-ranges.ts'
import { interval, keyBytes, type Interval } from '../mvcc/key-text.ts'

// `KeyRanges` is the set of keys that a user's permissions cover. These tests check which requested ranges it allows.

/** A range as in etcd's API. The end '' selects the one key, and '\0' all keys from it on. */
interface Range {
  readonly key: string
  readonly end: string
}

const intervalOf = ({ key, end }: Range): Interval => interval(keyBytes(key), keyBytes(end))

function contains(range: Range, key: string): boolean {
  const { start, end } = intervalOf(range)
  return key >= start && (end === undefined || key < end)
}

const aKey = fc.string({ unit: fc.constantFrom('\0', 'a', 'b'), minLength: 1, maxLength: 2 })
const aRange = fc.record({ key: aKey, end: fc.oneof(fc.constant(''), fc.constant('\0'), aKey) })

/** Keys of up to three bytes. They include all that `aKey` generates, and keys between and after those. */
const sampleKeys = ['\0', 'a', 'b', 'c'].flatMap((first) =>
  ['', '\0', 'a', 'b', 'c'].flatMap((second) => ['', '\0', 'c'].map((third) => first + second + third)),
)

test('a range is allowed only if each of its keys is, whichever permissions cover them', () => {
  fc.assert(
    fc.property(fc.array(aRange, { maxLength: 4 }), aRange, (granted, requested) => {
      const requestedKeys = sampleKeys.filter((key) => contains(requested, key))
      fc.pre(requestedKeys.length > 0)
      const isEachKeyGranted = requestedKeys.every((key) => granted.some((range) => contains(range, key)))

      const isAllowed = new KeyRanges(granted.map(intervalOf)).has(intervalOf(requested))

      // The sample may miss a forbidden key in a range, so the converse is checked only for single keys.
      if (isAllowed) expect(isEachKeyGranted).toBe(true)
      if (requested.end === '') expect(isAllowed).toBe(isEachKeyGranted)
    }),
  )
})

test('adjacent permissions together cover a range', () => {
  const set = new KeyRanges([intervalOf({ key: 'a', end: 'b' }), intervalOf({ key: 'b', end: 'c' })])

  expect(set.has({ start: 'a', end: 'c' })).toBe(true)
})

test('a permission on one key does not cover an unbounded range that starts there', () => {
  const set = new KeyRanges([intervalOf({ key: 'a', end: '' })])

  expect(set.has({ start: 'a', end: undefined })).toBe(false)
})
