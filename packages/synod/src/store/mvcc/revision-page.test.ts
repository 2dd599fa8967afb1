import { expect, test } from 'vitest'
import { KeyTable } from './key-table.ts'
import { Page } from './revision-page.ts'

// Goal: a page of the revision log stores numbers above 32 bits exactly, although it starts with 32-bit columns. These
// numbers are revisions and places (positions in the log).

const bytes = Uint8Array.of(107)
const large = 2 ** 32 + 5

/** An empty page that starts at the place `first`, and a function that appends a change to one key. */
function pageWith(first: number): { page: Page; append: (modRevision: number, older?: number) => void } {
  const table = new KeyTable()
  const key = table.add(bytes)
  const page = new Page(table, first)
  const append = (modRevision: number, older = 0): void => {
    const value = Uint8Array.of(modRevision % 256)
    const change = { bytes, key, modRevision, position: 3, createRevision: 2, version: 9, lease: 7n, value }
    page.append(change, key, { older, jump: Math.max(0, older - 1) })
  }
  return { page, append }
}

test('a page keeps revisions and places on both sides of 2³², also when it grows and shrinks', () => {
  const first = 2 ** 32 - 10
  const { page, append } = pageWith(first)
  const firstRevision = 2 ** 32 - 20
  const read = (i: number): unknown[] => {
    const place = first + i
    return [page.modRevision(place), page.older(place), page.jump(place), page.lease(place), page.value(place)[0]]
  }
  const expected = (i: number): unknown[] => {
    const revision = firstRevision + i
    return [revision, first + i - 1, first + i - 2, 7n, revision % 256]
  }

  // The page grows beyond its initial 16 rows.
  for (let i = 0; i < 40; i++) append(firstRevision + i, first + i - 1)
  for (let i = 0; i < 40; i++) expect(read(i)).toEqual(expected(i))

  // Reclaim the changes 1 to 34, so that it shrinks.
  for (let i = 1; i < 35; i++) page.supersede(first + i, large + 100)
  page.reclaim({ compacted: large + 100, wholeAfter: large + 100, keptFrom: Infinity }, () => undefined)
  page.shrink()
  expect(page.count).toBe(6)
  for (const i of [0, 35, 39]) expect(read(i)).toEqual(expected(i))
})

test('a change that is superseded at a revision above 2³² is not obsolete before that revision', () => {
  const { page, append } = pageWith(1)
  append(2)

  page.supersede(1, large)

  expect(page.obsolete(1, large - 1)).toBe(false)
  expect(page.obsolete(1, large)).toBe(true)
})
