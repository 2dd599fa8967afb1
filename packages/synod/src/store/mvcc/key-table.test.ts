import fc from 'fast-check'
import { expect, test } from 'vitest'
import { hashOf, KeyCache } from './key-cache.ts'
import { KeyTable } from './key-table.ts'
import { keyBytes, keyText } from './key-text.ts'

// Tests the table that stores the keys' records, and the cache that finds their IDs. A place is the position of a key's
// newest change in the revision log. Any number serves here. `table.push(id, place, exists)` records a change, and
// returns how many earlier changes the key had. `cache.find` returns the key's ID, 0 if the key is certainly absent, or
// undefined if the cache cannot tell and the caller must search the sorted tree of all keys.

/** Short keys, and keys around the length of 1,024 bytes, above which they are stored as strings. */
const aKey = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 40 }),
  fc.integer({ min: 1000, max: 1050 }).map((length) => new Uint8Array(length).fill(7)),
)

test('records can be added, changed and removed, and their memory is reused', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(aKey, fc.boolean()), { maxLength: 200 }), (steps) => {
      const table = new KeyTable()
      // The model: the ID of each key that should be in the table.
      const known = new Map<string, number>()

      // Each step adds its key if it is new, at the place `id + 1`, and then removes it unless it `stays`.
      for (const [bytes, stays] of steps) {
        const text = keyText(bytes)
        const before = known.get(text)
        const id = before ?? table.add(bytes)
        if (before === undefined) expect(table.push(id, id + 1, true)).toBe(0)
        known.set(text, id)
        if (!stays) {
          table.remove(id)
          known.delete(text)
        }
      }

      expect(table.size).toBe(known.size)
      for (const [text, id] of known) {
        expect(table.text(id)).toBe(text)
        expect(table.newest(id)).toBe(id + 1)
        expect(table.has(id, keyBytes(text))).toBe(true)
        expect(table.compare(id, text)).toBe(0)
        expect(table.compare(id, `${text}\0`)).toBeLessThan(0)
      }
    }),
  )
})

test('a record stores any place, along with the key length and whether the key exists', () => {
  fc.assert(
    fc.property(aKey, fc.integer({ min: 1, max: 2 ** 52 - 1 }), fc.boolean(), (bytes, place, exists) => {
      const table = new KeyTable()
      const id = table.add(bytes)
      // Start with the opposite flag and all bits of the place set, to show that nothing of them remains.
      table.push(id, 2 ** 52 - 1, !exists)

      const earlierChanges = table.push(id, place, exists)

      expect(earlierChanges).toBe(1)
      expect(table.newest(id)).toBe(place)
      expect(table.exists(id)).toBe(exists)
      expect(table.length(id)).toBe(bytes.length)
      expect(table.byteAt(id, bytes.length - 1)).toBe(bytes.at(-1))
      expect(table.byteAt(id, bytes.length)).toBe(-1)
    }),
  )
})

test('while it grows, the cache either finds a key or defers to the tree', () => {
  const table = new KeyTable()
  const cache = new KeyCache(table)
  const ids: number[] = []
  const keyOf = (i: number): Uint8Array => keyBytes(`key${i}`)
  let leftToTree = 0

  for (let i = 0; i < 5000; i++) {
    const key = keyOf(i)
    const id = table.add(key)
    ids.push(id)
    cache.keep(id, hashOf(key))

    // An earlier key has its own ID, unless the result is undefined, which defers to the tree.
    const old = i >>> 1
    const found = cache.find(keyOf(old), hashOf(keyOf(old)))
    if (found === undefined) leftToTree++
    else expect(found).toBe(ids[old])

    // A key that has not been added is never found.
    expect(cache.find(keyOf(i + 1), hashOf(keyOf(i + 1))) ?? 0).toBe(0)
  }
  expect(leftToTree).toBeLessThan(1000)

  // Nor is a key that was dropped.
  const key = keyOf(7)
  cache.drop(ids[7] ?? 0, hashOf(key))
  expect(cache.find(key, hashOf(key)) ?? 0).toBe(0)
})

test('keys with the same hash evict each other, and are never confused', () => {
  const table = new KeyTable()
  const cache = new KeyCache(table)
  const keys = Array.from({ length: 100 }, (_, i) => keyBytes(`key${i}`))
  const ids = keys.map((key) => table.add(key))

  const sharedHash = 1
  for (const id of ids) cache.keep(id, sharedHash)
  const found = keys.map((key) => cache.find(key, sharedHash))

  expect(found.every((id, i) => id === undefined || id === ids[i])).toBe(true)
  expect(found.filter((id) => id !== undefined).length).toBeGreaterThan(0)
})

test('the cache rules out most absent keys, even after evictions and growth', () => {
  const table = new KeyTable()
  const cache = new KeyCache(table)
  const keys = Array.from({ length: 21_000 }, (_, i) => keyBytes(`key${i}`))
  // The first 1,000 keys stay absent.
  for (const key of keys.slice(1000)) cache.keep(table.add(key), hashOf(key))

  const leftToTree = keys.slice(0, 1000).filter((key) => cache.find(key, hashOf(key)) === undefined)

  expect(leftToTree.length).toBeLessThan(100)
})
