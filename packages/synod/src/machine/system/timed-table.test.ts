import { expect, test } from 'vitest'
import { choose, seeded } from '../../core/index.ts'
import type { TimedRow } from './row-text.ts'
import { TimedTable } from './timed-table.ts'

// A `TimedTable` stores a state machine's timers and idempotency keys. Each row has a unique name, a time and a value,
// and the rows are ordered by time. The table keeps a checksum of its rows (`sum`), with which replicas compare their
// states. A row also has a second value, `unchecked`, which the checksum leaves out.
//
// Internally, the rows are lines of text, grouped into numbered _pages_. A table is saved and loaded page by page.

/** `hashSeed` seeds the hash index that finds a row by its name. It must not affect any result. */
function newTable(hashSeed = 0): TimedTable {
  const tracksChangedPages = true
  return new TimedTable(tracksChangedPages, hashSeed)
}

/** The text of each saved page, by page number. The text is undefined if the page was deleted. */
type SavedPages = Map<number, string | undefined>

/** Adds the pages that have changed since the last save to `savedPages`, and loads a new table from all saved pages. */
function saveAndReload(table: TimedTable, savedPages: SavedPages, hashSeed: number): TimedTable {
  for (const [page, text] of table.pages.takeUnsaved()) savedPages.set(page, text)

  const loaded = newTable(hashSeed)
  for (const [page, text] of savedPages) if (text !== undefined) loaded.load(String(page), text)
  return loaded
}

test('a table behaves like a sorted list, also when it is reloaded from its saved pages', () => {
  // `choose(random, n)` returns an integer from 0 to n - 1.
  const random = seeded(1)
  const actions = ['deleteFirst', 'delete', 'put', 'put', 'put'] as const
  const savedPages: SavedPages = new Map()
  let table = newTable()
  let list: TimedRow[] = []

  for (let step = 1; step <= 3000; step++) {
    // The name has characters that the table must escape, because tabs and line breaks are its separators.
    const name = `"\t\n${choose(random, 400)}`
    const time = choose(random, 50)
    const action = actions[choose(random, actions.length)]
    // Cubing makes most values short, and a few longer than a page.
    const valueLength = choose(random, 14) ** 3
    const row = { name, time, value: 'x'.repeat(valueLength), unchecked: JSON.stringify(name) }

    // Make the same change to the table and to the list.
    const listWithoutName = list.filter((other) => other.name !== name)
    if (action === 'deleteFirst') {
      table.deleteFirst()
      list = list.slice(1)
    } else if (action === 'delete') {
      table.delete(name)
      list = listWithoutName
    } else {
      table.put(row)
      list = [...listWithoutName, row].toSorted((a, b) => a.time - b.time)
    }

    if (step % 250 === 0) {
      expectSameLookups(table, list, time)

      // Continue with a reloaded table. The step number gives it a new hash seed.
      const loaded = saveAndReload(table, savedPages, step)
      expect(loaded.size).toBe(list.length)
      expect(loaded.sum).toEqual(table.sum)
      expect(loaded.pages.all()).toEqual(table.pages.all())
      table = loaded
    }
  }

  // Deleting all rows leaves nothing behind.
  for (const _ of list) table.deleteFirst()
  expect(table.sum).toBe(0)
  expect(table.pages.length).toBe(0)
  expect(table.firstTime).toBe(Infinity)
})

/** Compares the table with the list: the lookups by name, and the queries for the rows that are due at `time`. */
function expectSameLookups(table: TimedTable, list: readonly TimedRow[], time: number): void {
  expect(list.map(({ name }) => table.get(name))).toEqual(list)

  const dueRows = list.filter((row) => row.time <= time)
  const countLimit = 100
  expect(table.countThrough(time, countLimit)).toBe(Math.min(countLimit, dueRows.length))
  for (const limit of [1, 7, 1000]) expect(table.earliest(time, limit)).toEqual(dueRows.slice(0, limit))
}

test("a row's new unchecked value is saved, and changes neither the order nor the checksum", () => {
  const table = newTable()
  const time = 1
  const rows = ['a', 'b', 'c'].map((name) => ({ name, time, value: 'value', unchecked: '' }))
  for (const row of rows) table.put(row)
  const sumBefore = table.sum
  // Forget the changes so far. The rows share one page, which is now saved only if `setUnchecked` marks it as changed.
  table.pages.takeUnsaved()

  // Make values grow and shrink. Setting the value of a missing row does nothing.
  for (const name of ['a', 'b', 'missing']) table.setUnchecked(name, 'longer than before')
  table.setUnchecked('a', 'short')

  const loaded = newTable()
  for (const [page, text = ''] of table.pages.takeUnsaved()) loaded.load(String(page), text)
  const [a, b, c] = rows
  const expected = [{ ...a, unchecked: 'short' }, { ...b, unchecked: 'longer than before' }, c]
  expect(loaded.earliest(time, rows.length)).toEqual(expected)
  expect(table.sum).toBe(sumBefore)
  expect(loaded.sum).toBe(sumBefore)
})
