import { expect, test } from 'vitest'
import { Recent } from './recent.ts'

// Goal: recently used entries stay, and the rest are evicted, so memory is bounded. Method: add more than its size.

test('it keeps the most recently used entries', () => {
  // A cache of size 2 has an older and a newer generation, each of up to two entries. To add to a full newer one, it
  // drops the older one and begins another. After these four keys, the generations are [1, 2] and [3, 4].
  const recent = new Recent<number, string>(2)
  for (const key of [1, 2, 3, 4]) recent.set(key, `${key}`)

  // Reading the oldest entry adds it again, which gives [3, 4] and [1]. The next two keys then give [1, 5] and [6].
  expect(recent.get(1)).toBe('1')
  for (const key of [5, 6]) recent.set(key, `${key}`)

  expect(recent.get(1)).toBe('1')
  for (const evicted of [2, 3, 4]) expect(recent.get(evicted)).toBeUndefined()
  for (const added of [5, 6]) expect(recent.get(added)).toBe(`${added}`)
})
