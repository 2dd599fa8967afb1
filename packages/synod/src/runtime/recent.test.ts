import { expect, test } from 'vitest'
import { Recent } from './recent.ts'

// Goal: recently used entries stay, and the rest are evicted, so memory is bounded. Method: add more than its size.

test('it keeps the most recently used entries', () => {
  // A cache of size 2 keeps between two and four entries.
  const recent = new Recent<number, string>(2)
  for (const key of [1, 2, 3, 4]) recent.set(key, `${key}`)

  // Reading the oldest entry makes it recent again.
  expect(recent.get(1)).toBe('1')
  for (const key of [5, 6]) recent.set(key, `${key}`)

  expect(recent.get(1)).toBe('1')
  for (const evicted of [2, 3, 4]) expect(recent.get(evicted)).toBeUndefined()
  for (const added of [5, 6]) expect(recent.get(added)).toBe(`${added}`)
})
