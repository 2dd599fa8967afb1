import { eq } from 'drizzle-orm'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import type { Generated } from 'kysely'
import { expect, test } from 'vitest'
import { openWith, replay, speculate } from '../../../test/fixtures/sqlite-runs.ts'
import { run } from '../../../test/fixtures/sqlite-store.ts'
import { keyedTable, keylessTable, record, replicate } from '../../../test/fixtures/sqlite/recorded-command.ts'
import type { Database, Statement } from '../database.ts'
import { drizzle } from './orm/drizzle.ts'
import { execute, kysely } from './orm/kysely.ts'

// Goal: with `execution: 'leader'`, a recording holds all that a replay needs, and no more, and the speculation leaves
// no trace.
//
// `replicate(schema, command)` records a command on a leader, replays it there and on a follower, and fails if any row
// differs. It returns the command's result as `outcome`, the recording as `writes`, and the follower's column `t.v` as
// `values()`. `record` and `replay` do the two steps separately.

test('a replay skips the random numbers that queries and JavaScript have drawn', () => {
  // All random numbers of a command come from one sequence, but a replay runs only the three inserts. Unless it skips
  // the numbers that were drawn between them, the follower inserts other values than the leader has returned.
  const { outcome, values } = replicate(keylessTable, (db, { random }) => {
    const insert = db.prepare('INSERT INTO t VALUES (hex(randomblob(4))) RETURNING v', { returnArrays: true })

    const first = insert.get()
    random()
    const second = insert.get()
    db.prepare('SELECT randomblob(3)').get()
    return [first, second, insert.get()].flat()
  })

  expect(values()).toEqual(outcome)
  expect(new Set(values()).size).toBe(3)
})

test('queries are not recorded, and the text of a repeated statement is recorded once', () => {
  const { writes } = replicate(keylessTable, (db) => {
    db.prepare('SELECT * FROM t').all()
    for (const value of [1, 2]) db.prepare('INSERT INTO t VALUES (?)').run(value)
    for (const value of [1, 2]) db.prepare('UPDATE t SET v = v + ?').run(value)
  })

  expect(writes?.match(/SELECT|INSERT|UPDATE/g)).toEqual(['INSERT', 'UPDATE'])
})

test('a statement that is kept from an earlier command is recorded with each command that runs it', () => {
  const leader = openWith(keylessTable)
  const follower = openWith(keylessTable)
  let kept: Statement<unknown> | undefined
  const insert = (db: Database): unknown => {
    kept ??= db.prepare('INSERT INTO t VALUES (random())')
    return kept.run()
  }

  for (const recorded of record(leader, insert, insert)) replay(follower, recorded)

  expect(run(follower, 'SELECT count(DISTINCT v) AS n FROM t')).toEqual([{ n: 2 }])
})

test('the values that an ORM computes are recorded', () => {
  const rows = sqliteTable('t', { id: integer().primaryKey(), v: text().$defaultFn(() => crypto.randomUUID()) })
  const builder = kysely<{ t: { id: Generated<number>; v: string } }>()

  const { outcome, values } = replicate(keyedTable, (db) => {
    const kept = drizzle(db).transaction((orm) => {
      orm.insert(rows).values([{}, {}]).run()
      orm.delete(rows).where(eq(rows.id, 1)).run()
      return orm.select().from(rows).all()
    })
    const added = execute(db, builder.insertInto('t').values({ v: crypto.randomUUID() }).returning('v'))
    return [...kept, ...added].map(({ v }) => v)
  })

  expect(values()).toHaveLength(2)
  expect(values()).toEqual(outcome)
})

test('a speculation does not change the time that a simulated read sees', () => {
  // A store in memory, as in a simulation, gives a read the time of the last command instead of the real time.
  // `run` applies a command at `context.now`, which is 04:05:06.
  const store = openWith(keylessTable)
  run(store, 'SELECT 1')

  // The fixture runs a recording `stamp` seconds after `context.now`. This one is undone, and its time must be too.
  const laterStamp = 1000
  const emptyCommand = (): undefined => undefined
  speculate(store, [], laterStamp, [emptyCommand])

  expect(store.state.prepare('SELECT CURRENT_TIME AS time').get()).toEqual({ time: '04:05:06' })
})
