import { eq, sql } from 'drizzle-orm'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { expect, test } from 'vitest'
import { context, open, perform, rulesOf, values } from '../../../../test/fixtures/sqlite-store.ts'
import type { RecordingStorage } from '../../../machine/index.ts'
import { Writes } from '../../../machine/runs/writes.ts'
import type { Database } from '../../database.ts'
import { drizzle, type DrizzleDatabase } from './drizzle.ts'

// Goal: a command that builds a write and drops it is rejected, and any other use of a write keeps working. `perform`
// runs a function as a command, and `values` lists the column `t.v`.

const t = sqliteTable('t', { id: integer().primaryKey(), v: text() })
const insert = (orm: Pick<DrizzleDatabase, 'insert'>, v: string) => orm.insert(t).values({ v })
const first = (orm: DrizzleDatabase) => orm.$with('first').as(orm.select().from(t).limit(1))

/** Returns a command that stores 'a', and then calls `work`. */
const commandWith =
  (work: (orm: DrizzleDatabase) => unknown) =>
  (db: Database): void => {
    const orm = drizzle(db)
    insert(orm, 'a').run()
    work(orm)
  }

test.each<[string, (orm: DrizzleDatabase) => unknown]>([
  ['insert into "t"', (orm) => insert(orm, 'b').onConflictDoNothing().returning()],
  ['insert into "t"', (orm) => orm.insert(t).select(orm.select().from(t))],
  ['update "t"', (orm) => orm.update(t).set({ v: 'b' }).where(eq(t.id, 1))],
  ['delete from "t"', (orm) => orm.delete(t)],
  ['delete from "t"', (orm) => orm.with(first(orm)).delete(t)],
  ['insert into "t"', (orm) => orm.transaction((transaction) => void insert(transaction, 'b'))],
])('a command that drops a write is rejected: %s (%#)', (description, work) => {
  const store = open()

  expect(() => perform(store, commandWith(work))).toThrow(`(${description}) but has not run it`)
  expect(values(store)).toEqual([])

  // The next command is not affected.
  perform(store, (db) => insert(drizzle(db), 'c').run())
  expect(values(store)).toEqual(['c'])
})

test.each<[string, (orm: DrizzleDatabase) => unknown]>([
  ['prepare a write', (orm) => orm.delete(t).prepare()],
  ['ask for the SQL of a write', (orm) => orm.delete(t).toSQL()],
  ['embed a write', (orm) => orm.run(sql`${orm.delete(t).getSQL()} WHERE 0`)],
  ['pass a write to `run`', (orm) => orm.run(orm.delete(t).where(eq(t.id, 9)))],
  ['drop a read', (orm) => orm.select().from(t)],
  ['use a common table expression', (orm) => orm.with(first(orm)).update(t).set({ v: 'a' }).run()],
  ['begin an insert without values', (orm) => orm.insert(t)],
  [
    'extend a write, and run it later',
    (orm) => {
      const write = orm.delete(t).$dynamic()
      const extended = write.where(eq(t.id, 9))
      orm.select().from(t).all()
      extended.returning().all()
    },
  ],
  [
    'roll back a transaction before its write runs',
    (orm) => {
      const rolledBack = (): void =>
        orm.transaction((transaction) => {
          insert(transaction, 'b')
          transaction.rollback()
        })
      expect(rolledBack).toThrow('Rollback')
    },
  ],
])('a command may %s', (_, work) => {
  const store = open()

  perform(store, commandWith(work))

  expect(values(store)).toEqual(['a'])
})

test('at level 2, a command that runs on every member succeeds as in release 0.2.0', () => {
  const store = open(undefined, undefined, { rules: rulesOf(2) })
  const command = commandWith((orm) => orm.delete(t))

  perform(store, command)

  expect(values(store)).toEqual(['a'])
})

test('at level 2, a command that runs on the leader is rejected', () => {
  const store = open(undefined, undefined, { rules: rulesOf(2) })
  const { writeRecorder } = store as unknown as RecordingStorage
  const command = commandWith((orm) => orm.delete(t))
  const record = (): unknown => writeRecorder?.record(command, { ...context, effect() {} }, new Writes())

  expect(record).toThrow('has not run it')
})

test('a command that returns a write is told to run it', () => {
  const store = open()

  expect(() => perform(store, (db) => insert(drizzle(db), 'a'))).toThrow('end it with run(), all() or get()')
})
