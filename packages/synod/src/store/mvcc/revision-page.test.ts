import { expect, test } from 'vitest'
import { KeyTable } from './key-table.ts'
import { Page } from './revision-page.ts'

// Goal: a page of the revision log stores numbers above 32 bits exactly, although it starts with 32-bit columns.
//
// The log has one row for each change of a key. These numbers in a row can get that large:
//
// - The change's revision.
// - Two links to earlier changes of the same key: `older` is the previous one, and `jump` skips further back. A link is
//   a _place_, which is a position in the log.
// - The revision of the change that replaces it, which `page.supersede(place, revision)` records. A compaction at that
//   revision or later makes the row _obsolete_. `reclaim` then frees it, and `shrink` closes the gap.

/** The key "k". */
const bytes = Uint8Array.of(107)
const largeRevision = 2 ** 32 + 5

/** An empty page that starts at the place `first`, and a function that appends a change to one key. */
function pageWith(first: number): { page: Page; append: (modRevision: number, older?: number) => void } {
  const table = new KeyTable()
  const key = table.add(bytes)
  const page = new Page(table, first)
  const append = (modRevision: number, older = 0): void => {
    // The value is derived from the revision, so that it can be checked. The fixed numbers are arbitrary.
    const value = Uint8Array.of(modRevision % 256)
    const change = { bytes, key, modRevision, position: 3, createRevision: 2, version: 9, lease: 7n, value }
    page.append(change, key, { older, jump: Math.max(0, older - 1) })
  }
  return { page, append }
}

test('a page keeps revisions and places on both sides of 2³², also when it grows and shrinks', () => {
  // Of the changes 0 to 39, number 10 is the first whose place needs more than 32 bits, and number 20 the first whose
  // revision does. Each change links to the one before it (`older`), and to the one before that (`jump`).
  const first = 2 ** 32 - 10
  const { page, append } = pageWith(first)
  const firstRevision = 2 ** 32 - 20
  const read = (i: number): object => {
    const place = first + i
    return {
      revision: page.modRevision(place),
      older: page.older(place),
      jump: page.jump(place),
      lease: page.lease(place),
      value: page.value(place)[0],
    }
  }
  const expected = (i: number): object => {
    const revision = firstRevision + i
    return { revision, older: first + i - 1, jump: first + i - 2, lease: 7n, value: revision % 256 }
  }

  // The page grows beyond its initial 16 rows.
  for (let i = 0; i < 40; i++) append(firstRevision + i, first + i - 1)
  for (let i = 0; i < 40; i++) expect(read(i)).toEqual(expected(i))

  // Make the changes 1 to 34 obsolete, and reclaim them. Six remain: 0, and 35 to 39.
  const compacted = largeRevision + 100
  for (let i = 1; i < 35; i++) page.supersede(first + i, compacted)
  // `reclaim` spares changes after `wholeAfter`, and deletions after `keptFrom`. Both are set too high to spare any.
  const keepNothingObsolete = { compacted, wholeAfter: compacted, keptFrom: Infinity }
  page.reclaim(keepNothingObsolete, () => undefined)
  page.shrink()
  expect(page.count).toBe(6)
  for (const i of [0, 35, 39]) expect(read(i)).toEqual(expected(i))
})

test('a change that is superseded at a revision above 2³² is not obsolete before that revision', () => {
  const place = 1
  const { page, append } = pageWith(place)
  const revision = 2
  append(revision)

  page.supersede(place, largeRevision)

  expect(page.obsolete(place, largeRevision - 1)).toBe(false)
  expect(page.obsolete(place, largeRevision)).toBe(true)
})
