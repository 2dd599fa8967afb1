import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { hashOf, KeyCache } from './key-cache.ts'
import { KeyTable } from './key-table.ts'
import { keyBytes } from './key-text.ts'

// Tests the cache that finds a key's ID in the `KeyTable`. `cache.keep` adds a key. `cache.find` returns the key's ID,
// 0 if the key is certainly absent, or undefined if the cache cannot tell and the caller must search the sorted tree
// of all keys.

/** What `cache.find` returns for a key that is certainly absent. */
const absent = 0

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
    const old = Math.floor(i / 2)
    const found = cache.find(keyOf(old), hashOf(keyOf(old)))
    if (found === undefined) leftToTree++
    else expect(found).toBe(ids[old])

    // A key that has not been added is never found.
    const nextKey = keyOf(i + 1)
    expect(cache.find(nextKey, hashOf(nextKey))).toBeOneOf([absent, undefined])
  }
  // A cache that always deferred would pass the checks above. It must find more than four keys in five.
  expect(leftToTree).toBeLessThan(1000)

  // A key that was dropped is not found either.
  const key = keyOf(7)
  cache.drop(present(ids[7], 'the key was added'), hashOf(key))
  expect(cache.find(key, hashOf(key))).toBeOneOf([absent, undefined])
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

  // For more than nine in ten of the absent keys, no search of the tree is needed.
  expect(leftToTree.length).toBeLessThan(100)
})
