import { expect, test } from 'vitest'
import { PageIndex } from './page-index.ts'

// `PageIndex` maps the hash of a row's name to the number of the page that has the row, using linear probing.

test('the index still finds entries with colliding hashes after others are deleted', () => {
  const index = new PageIndex()
  const pages = Array.from({ length: 90 }, (_, page) => page)
  // The entries share the seven hashes -1 to -7. Their low bits select the index's last slots, so probing wraps around.
  const collidingHash = (page: number): number => -1 - (page % 7)
  for (const page of pages) index.add(collidingHash(page), page)

  for (const page of pages.slice(0, 45)) index.delete(collidingHash(page), page)

  // `find` offers each page with that hash to the callback, and returns the first result that is not undefined.
  const isInIndex = (page: number): boolean =>
    index.find(collidingHash(page), (candidate) => (candidate === page ? candidate : undefined)) !== undefined
  expect(pages.filter(isInIndex)).toEqual(pages.slice(45))
})
