import fc from 'fast-check'
import { expect, test } from 'vitest'
import { finish } from '../../core/index.ts'
import { hashOf } from './key-cache.ts'
import { KeyIndex } from './key-index.ts'
import { keysPerSortStep } from './key-sort.ts'
import { KeyTable } from './key-table.ts'
import { keyBytes, keyText } from './key-text.ts'

// Goal: an index finds every key while its ordering is deferred, and afterward equals one built key by key. Method:
// compare with a sorted list, using keys with long common prefixes, short keys, and keys that collide in the cache.

/** Records that a key was created. The table keeps the log position of a key's newest change, and any serves here. */
function recordPut(table: KeyTable, id: number): void {
  const place = 1
  const exists = true
  table.push(id, place, exists)
}

/** Records that a key was deleted after it was created. */
function recordDeletion(table: KeyTable, id: number): void {
  const place = 2
  const exists = false
  table.push(id, place, exists)
}

/** Adds keys to an index whose ordering is deferred, as a restore does. `index.order()` then builds the tree. */
function loadIndex(keys: readonly string[], isDeleted: (key: string) => boolean = () => false) {
  const table = new KeyTable()
  const index = new KeyIndex(table)
  index.deferOrder()
  const ids = keys.map((key) => {
    const id = table.add(keyBytes(key))
    recordPut(table, id)
    index.add(id, keyBytes(key))
    if (isDeleted(key)) {
      recordDeletion(table, id)
      // A deleted key stays in the index, but is no longer counted.
      index.recount(keyBytes(key), -1)
    }
    return id
  })

  /** The keys that the index does not find. */
  const lostKeys = () => keys.filter((key, i) => index.find(keyBytes(key)) !== ids[i])
  const keysInTree = () => {
    const texts: string[] = []
    index.tree.scan('', undefined, (id) => {
      texts.push(table.text(id))
      return true
    })
    return texts
  }
  return { table, index, lostKeys, keysInTree }
}

/**
 * A prefix and 1 to 5 bytes. The longest prefix gives keys around 1,024 bytes, above which they are kept as strings.
 */
const aKey = fc
  .tuple(
    fc.constantFrom('', '/registry/', 'x'.repeat(1022)),
    fc.array(fc.constantFrom(0, 1, 97, 255), { minLength: 1, maxLength: 5 }),
  )
  .map(([prefix, rest]) => prefix + keyText(Uint8Array.from(rest)))

test('keys are ordered bytewise, and only those that exist are counted', () => {
  fc.assert(
    fc.property(fc.uniqueArray(aKey, { maxLength: 150, size: 'max' }), aKey, (keys, bound) => {
      // The byte 97 is 'a', so about a quarter of the keys are deleted.
      const isDeleted = (key: string) => key.endsWith('a')
      const { index, lostKeys, keysInTree } = loadIndex(keys, isDeleted)

      finish(index.order())

      expect(lostKeys()).toEqual([])
      expect(keysInTree()).toEqual(keys.toSorted())
      expect(index.tree.countBetween('', bound)).toBe(keys.filter((key) => key < bound && !isDeleted(key)).length)
    }),
    { numRuns: 30 },
  )
})

test('keys that the cache evicted are found while ordering is deferred', () => {
  const all = Array.from({ length: 10_000 }, (_, i) => `key${i}`)
  // These keys share the low bits of their hash, and so overflow the same few buckets.
  const crowded = all.filter((key) => hashOf(keyBytes(key)) % 64 === 0)
  const { lostKeys } = loadIndex(crowded)

  expect(crowded.length).toBeGreaterThan(100)
  expect(lostKeys()).toEqual([])
  // Those lookups put keys back into the cache, and so evicted others.
  expect(lostKeys()).toEqual([])
})

test('many keys are sorted in steps, and the tree supports inserts and removals afterward', () => {
  // Multiplying by a large odd number gives distinct keys in a scrambled order.
  const keys = Array.from({ length: keysPerSortStep + 5000 }, (_, i) => String(Math.imul(i, 2_654_435_761) >>> 0))
  const isDeleted = (key: string) => key < '2'
  const { table, index, keysInTree } = loadIndex(keys, isDeleted)

  // `order` is a generator, which yields after each step.
  const steps = Array.from(index.order()).length
  expect(steps).toBeGreaterThan(5)

  for (const key of keys.filter(isDeleted)) index.remove(index.find(keyBytes(key)))
  const added = Array.from({ length: 500 }, (_, i) => `3000.${i}`)
  for (const key of added) {
    const id = table.add(keyBytes(key))
    recordPut(table, id)
    index.add(id, keyBytes(key))
  }

  const expected = [...keys.filter((key) => !isDeleted(key)), ...added].toSorted()
  expect(keysInTree().join()).toBe(expected.join())
  expect(index.tree.count).toBe(expected.length)
})
