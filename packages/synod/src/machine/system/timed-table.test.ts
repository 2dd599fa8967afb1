import { expect, test } from 'vitest'
import { choose, seeded } from '../../core/index.ts'
import { fingerprintOf } from './keys.ts'
import { PageIndex } from './page-index.ts'
import { hashOf } from './pages.ts'
import { TimedTable, type TimedRow } from './timed-table.ts'

// `TimedTable` holds timers and idempotency keys as lines of text in pages, ordered by time. A row's `unchecked` is a
// second value, which the table's checksum (`sum`) omits.

/** Returns a table that tracks its changed pages for `takeUnsaved`. The seed affects only its index of names. */
function newTable(indexSeed = 0): TimedTable {
  const isSaved = true
  return new TimedTable(isSaved, indexSeed)
}

test('a table behaves like a sorted list, also when it is reloaded from its saved pages', () => {
  const dice = seeded(1)
  const saved = new Map<number, string | undefined>()
  let table = newTable()
  let rows: TimedRow[] = []

  for (let step = 1; step <= 3000; step++) {
    // The names need escapes, and some values are longer than a page.
    const name = `"\t\n${choose(dice, 400)}`
    const time = choose(dice, 50)
    const action = choose(dice, 5)
    const row = { name, time, value: 'x'.repeat(choose(dice, 14) ** 3), unchecked: JSON.stringify(name) }

    // Make the same change to the table and to the list.
    const otherRows = rows.filter((other) => other.name !== name)
    if (action === 0) {
      table.deleteFirst()
      rows = rows.slice(1)
    } else if (action === 1) {
      table.delete(name)
      rows = otherRows
    } else {
      table.put(row)
      rows = [...otherRows, row].toSorted((a, b) => a.time - b.time)
    }
    if (step % 250 !== 0) continue

    // Every lookup agrees with the list.
    const due = rows.filter((other) => other.time <= time)
    expect(rows.map((other) => table.get(other.name))).toEqual(rows)
    expect(table.countThrough(time, 100)).toBe(Math.min(100, due.length))
    for (const limit of [1, 7, 1000]) expect(table.earliest(time, limit)).toEqual(due.slice(0, limit))

    // Continue with a table that is loaded from the saved pages, with another seed for its index.
    for (const [page, text] of table.pages.takeUnsaved()) saved.set(page, text)
    const loaded = newTable(step)
    for (const [page, text] of saved) if (text !== undefined) loaded.load(String(page), text)
    expect([loaded.size, loaded.sum, loaded.pages.all()]).toEqual([rows.length, table.sum, table.pages.all()])
    table = loaded
  }

  // Deleting all rows leaves nothing behind.
  for (const _ of rows) table.deleteFirst()
  expect([table.sum, table.pages.length, table.firstTime]).toEqual([0, 0, Infinity])
})

test("a row's new unchecked value is saved, and changes neither the order nor the checksum", () => {
  const table = newTable()
  const rows = ['a', 'b', 'c'].map((name) => ({ name, time: 1, value: 'value', unchecked: '' }))
  for (const row of rows) table.put(row)
  const { sum } = table
  // Forget the changes so far, so that only `setUnchecked` can mark the page as unsaved.
  table.pages.takeUnsaved()

  for (const name of ['a', 'b', 'missing']) table.setUnchecked(name, 'longer than before')
  table.setUnchecked('a', 'short')

  const loaded = newTable()
  for (const [page, text = ''] of table.pages.takeUnsaved()) loaded.load(String(page), text)
  const expected = [{ ...rows[0], unchecked: 'short' }, { ...rows[1], unchecked: 'longer than before' }, rows[2]]
  expect(loaded.earliest(1, 3)).toEqual(expected)
  expect([table.sum, loaded.sum]).toEqual([sum, sum])
})

test('the index finds rows with the same hash after others are deleted', () => {
  const index = new PageIndex()
  const pages = Array.from({ length: 90 }, (_, page) => page)
  // Seven hashes at the very end of the table, so that probing wraps around.
  const collidingHash = (page: number): number => -1 - (page % 7)
  for (const page of pages) index.add(collidingHash(page), page)

  for (const page of pages.slice(0, 45)) index.delete(collidingHash(page), page)

  const found = pages.filter((page) => index.find(collidingHash(page), (other) => other === page || undefined))
  expect(found).toEqual(pages.slice(45))
})

test('the hash in stored positions and keys does not change', () => {
  expect(fingerprintOf('~{"b":["d",5],"a":1}')).toMatchInlineSnapshot(`1064996853747516`)
  expect(hashOf(1, 'synod')).toMatchInlineSnapshot(`-944037128`)
})
