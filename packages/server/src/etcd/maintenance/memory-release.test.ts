import { expect, test } from 'vitest'
import { MemoryRelease } from './memory-release.ts'

// `MemoryRelease` forces a garbage collection once the store has shrunk by a third of its peak size, and by 32 MiB.

/** Reports a series of store sizes, in MiB, and returns the indexes of those at which garbage is collected. */
function collectionsIn(sizes: readonly number[]): number[] {
  const collectedAt: number[] = []
  let current = 0
  const release = new MemoryRelease(() => collectedAt.push(current))

  for (const [index, size] of sizes.entries()) {
    current = index
    release.check(size * 2 ** 20)
  }
  return collectedAt
}

test('garbage is collected once, after the store has stopped shrinking', () => {
  // Index 4 is the second 20: the first size after the peak that is not smaller than the one before.
  expect(collectionsIn([100, 300, 150, 20, 20, 20, 21])).toEqual([4])
})

test('regular compactions, which free less than a third, cause no collection', () => {
  expect(collectionsIn([160, 130, 145, 160, 130, 145])).toEqual([])
})

test('a small store causes no collection, even if it becomes empty', () => {
  expect(collectionsIn([30, 0, 0])).toEqual([])
})
