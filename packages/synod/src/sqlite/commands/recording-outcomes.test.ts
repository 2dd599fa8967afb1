import { expect, test } from 'vitest'
import { openWith, recorderIn } from '../../../test/fixtures/sqlite-runs.ts'
import { context } from '../../../test/fixtures/sqlite-store.ts'
import { errorOf, keyedTable, keylessTable, record, replicate } from '../../../test/fixtures/sqlite/recorded-command.ts'
import type { Database } from '../database.ts'

// Goal: with `execution: 'leader'`, statements that fail, are undone or return rows have the same effect in a replay as
// on the leader.
//
// `replicate(schema, command)` records a command on a leader, replays it there and on a follower, and fails if any row
// differs. It returns the command's result as `outcome`, and the follower's column `t.v` as `values()`. `record` only
// records, and returns each command's `writes`. The column `v` is unique in `keyedTable`.

test('a failed statement keeps the rows that it kept on the leader', () => {
  const { values } = replicate(keyedTable, (db) => {
    db.prepare('INSERT INTO t (v) VALUES (1)').run()
    // A conflict normally undoes its whole statement, but `OR FAIL` keeps the rows before the conflict.
    errorOf(() => db.prepare('INSERT INTO t (v) VALUES (2), (1)').run())
    errorOf(() => db.prepare('INSERT OR FAIL INTO t (v) VALUES (3), (1), (4)').run())
  })

  expect(values()).toEqual([1, 3])
})

test('nested transactions are kept or undone as on the leader', () => {
  const { values } = replicate(keylessTable, (db) => {
    const insert = db.prepare('INSERT INTO t VALUES (?)')
    const insertAndThrow = (): never => {
      db.transaction(() => insert.run('undone with its parent'))
      throw new Error('undo')
    }

    db.transaction(() => {
      insert.run('kept')
      errorOf(() => db.transaction(insertAndThrow))
    })
    db.prepare('INSERT INTO t VALUES (last_insert_rowid())').run()
  })

  // The undone insert had rowid 2, and `last_insert_rowid()` still returns that.
  expect(values()).toEqual(['kept', 2])
})

test('RETURNING writes all rows, whichever of them the command reads', () => {
  const { outcome, values } = replicate(keylessTable, (db) => {
    const insert = db.prepare('INSERT INTO t VALUES (?), (?) RETURNING v')
    return { first: insert.get(1, 2), all: insert.all(3, 4) }
  })

  expect(outcome).toEqual({ first: { v: 1 }, all: [{ v: 3 }, { v: 4 }] })
  expect(values()).toEqual([1, 2, 3, 4])
})

test('an integer that RETURNING cannot give as a number fails the same calls in a replay', () => {
  // The first row returns 0, and the second 2⁶⁰, which only a bigint can hold. `get` reads only the first.
  const sql = 'INSERT INTO t VALUES (1), (2) RETURNING (v - 1) << 60 AS large'

  const { outcome } = replicate(keylessTable, (db) => ({
    first: db.prepare(sql).get(),
    allAsBigInts: db.prepare(sql, { readBigInts: true }).all(),
    allAsNumbers: errorOf(() => db.prepare(sql).all()),
  }))

  expect(outcome).toEqual({
    first: { large: 0 },
    allAsBigInts: [{ large: 0n }, { large: 2n ** 60n }],
    allAsNumbers: expect.stringContaining('readBigInts'),
  })
})

test('a replay throws if a statement has another outcome than on the leader', () => {
  const insert = (db: Database): unknown => db.prepare('INSERT INTO t (v) VALUES (1)').run()
  // On the leader, the first insert succeeds, and the second fails because the row then exists.
  const failToInsert = (db: Database): unknown => errorOf(() => insert(db))
  const [succeeded, failed] = record(openWith(keyedTable), insert, failToInsert)

  // Replay each of them on a database in which it has the opposite outcome.
  const withRow = openWith(`${keyedTable}; INSERT INTO t (v) VALUES (1)`)
  expect(() => recorderIn(withRow).replay(succeeded?.writes ?? '', context)).toThrow('UNIQUE')

  const withoutRow = openWith(keyedTable)
  expect(() => recorderIn(withoutRow).replay(failed?.writes ?? '', context)).toThrow('failed on the leader')
})
