import { expect, test } from 'vitest'
import { openDatabase } from '../node-sqlite.ts'
import { discardRows } from './discard-rows.ts'

test('a value that Node.js cannot convert throws, and ends the statement', () => {
  using db = openDatabase(':memory:')
  db.exec('CREATE TABLE t (v); BEGIN')
  const insert = db.prepare('INSERT INTO t VALUES (1), (1 << 60), (3) RETURNING v')

  expect(() => discardRows(insert)).toThrow('too large')

  // SQLite refuses to commit while a statement that writes is running.
  db.exec('COMMIT')
  expect(db.prepare('SELECT v + 0.0 FROM t').all()).toHaveLength(3)
})
