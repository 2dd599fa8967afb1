import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { withDatabase } from '../../../sqlite/node-sqlite.ts'
import { readTree } from './b-tree.ts'
import { pageBytes } from './page.ts'

// Goal: Synod finds the same pages of a tree as SQLite's `dbstat`.
// Method: rows of every length up to two pages, so that each rule for overflow pages applies at its limit.

const path = (): string => join(folder(), 'trees.sqlite')

const schema = `CREATE TABLE t (v); CREATE INDEX i ON t (v); CREATE TABLE w (v PRIMARY KEY) WITHOUT ROWID;
  WITH RECURSIVE lengths (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM lengths LIMIT 8300)
  INSERT INTO t (rowid, v) SELECT n * 1000003 * iif(n % 2, 1, -1), zeroblob(n) FROM lengths
  WHERE n % 50 = 0 OR n BETWEEN 985 AND 1010 OR n BETWEEN 4045 AND 4070 OR n BETWEEN 5075 AND 5100 OR n > 8140;
  INSERT INTO w SELECT v FROM t`

/** Returns the pages that `readTree` reads, in ascending order. */
function pagesRead(file: Buffer, root: number, pagesMax: number): number[] {
  const pages: number[] = []
  const read = (page: number): Uint8Array => {
    pages.push(page)
    return file.subarray((page - 1) * pageBytes, page * pageBytes)
  }

  Array.from(readTree({ pageCount: file.length / pageBytes, usableBytes: pageBytes, read }, root, pagesMax))
  return pages.toSorted((a, b) => a - b)
}

function treeOf(name: string): { file: Buffer; root: number; pages: number[] } {
  const databasePath = path()

  return withDatabase(databasePath, (db) => {
    db.exec(schema)
    const root = db.prepare('SELECT rootpage FROM sqlite_master WHERE name = ?').get(name)?.['rootpage']
    const rows = db.prepare('SELECT pageno FROM dbstat WHERE name = ? ORDER BY pageno').all(name)
    return { file: readFileSync(databasePath), root: Number(root), pages: rows.map(({ pageno }) => Number(pageno)) }
  })
}

test.each(['t', 'i', 'w'])('all pages of the tree %s are read, if they are within the limit', (name) => {
  const { file, root, pages } = treeOf(name)

  expect(pagesRead(file, root, pages.length)).toEqual(pages)
})

test('a tree beyond the limit is given up at its root', () => {
  const { file, root } = treeOf('t')

  expect(pagesRead(file, root, 50)).toEqual([root])
})

test('a tree that refers to itself ends at the limit', () => {
  const { file, root } = treeOf('t')
  file.writeUInt32BE(root, (root - 1) * pageBytes + 8)

  expect(pagesRead(file, root, 5000).length).toBeLessThanOrEqual(5000)
})
