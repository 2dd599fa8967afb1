import { eq } from 'drizzle-orm'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import type { Generated } from 'kysely'
import { expect, test } from 'vitest'
import { contentsOf, openWith, recorderIn, replay, speculate } from '../../test/fixtures/sqlite-runs.ts'
import type { Recorded, Work } from '../../test/fixtures/sqlite-runs.ts'
import { context, run } from '../../test/fixtures/sqlite-store.ts'
import { present } from '../core/index.ts'
import type { Database, SqlValue, Statement } from './database.ts'
import { drizzle } from './orm/drizzle.ts'
import { execute, kysely } from './orm/kysely.ts'

// With `execution: 'leader'`, only the leader runs a command. It records the command's writes and undoes them, which is
// called a _speculation_. Then every member, including the leader, replays the recording.
//
// Goal: every member ends up with the rows that the command saw, and the speculation leaves nothing behind. Method: the
// fixtures `speculate` and `replay` do these two steps, and assert that all rows and checksums are as they should be.

const keyedTable = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE)'
const keylessTable = 'CREATE TABLE t (v)'

/** Records the commands in one speculation, which has no earlier recordings to repeat. */
function record(leader: ReturnType<typeof openWith>, ...commands: Work[]): Recorded[] {
  const firstStamp = 1 // A command's stamp determines its time and its random numbers.
  return speculate(leader, [], firstStamp, commands)
}

/**
 * Records a command, and replays it on the leader and on a follower. In the result, `outcome` is what the command has
 * returned, `seen` is the database that it left on the leader, and `values` lists the follower's column `t.v`.
 */
function replicate(schema: string, work: Work): Recorded & { readonly values: () => SqlValue[] } {
  const leader = openWith(schema)
  const follower = openWith(schema)

  const recorded = present(record(leader, work)[0], 'the command has run')
  replay(leader, recorded)
  replay(follower, recorded)

  const rows = () => follower.state.prepare('SELECT v FROM t ORDER BY _rowid_', { returnArrays: true }).all()
  return { ...recorded, values: () => rows().flat() }
}

/** Runs `work`, which must throw, and returns the message of its error. */
function caught(work: () => unknown): string {
  try {
    work()
  } catch (error) {
    return String(error)
  }
  throw new Error('it has not failed')
}

// Each row has a description, a schema, and the statements of one command.
test.each([
  ['an integer key', keyedTable, 'INSERT INTO t (v) VALUES (1), (2); UPDATE t SET v = v + 10'],
  ['no rowid', 'CREATE TABLE t (k TEXT PRIMARY KEY, v) WITHOUT ROWID', `INSERT INTO t VALUES ('y', 1), ('x', 2)`],
  ['a generated column', 'CREATE TABLE t (v, w AS (v + 1) STORED)', 'INSERT INTO t VALUES (4)'],
  [
    'unique values that are swapped',
    `${keyedTable}; INSERT INTO t VALUES (1, 'x'), (2, 'y')`,
    `UPDATE t SET v = NULL WHERE id = 1; UPDATE t SET v = 'x' WHERE id = 2; UPDATE t SET v = 'y' WHERE id = 1`,
  ],
  ['rowids under a text key', 'CREATE TABLE t (k TEXT PRIMARY KEY)', `INSERT INTO t VALUES ('z'), ('a'), ('m')`],
  ['no key', keylessTable, 'INSERT INTO t VALUES (1), (1), (1); DELETE FROM t WHERE rowid = 2'],
  ['NULL in the key', 'CREATE TABLE t (k TEXT PRIMARY KEY)', 'INSERT INTO t VALUES (NULL), (NULL)'],
  [
    'a sequence',
    'CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)',
    'INSERT INTO t VALUES (NULL), (NULL); DELETE FROM t',
  ],
  [
    'a trigger',
    `${keylessTable}; CREATE TABLE log (v); CREATE TRIGGER logs AFTER INSERT ON t BEGIN INSERT INTO log VALUES (random()); END`,
    'INSERT INTO t VALUES (1), (2)',
  ],
  [
    'a view with a trigger',
    `${keylessTable}; CREATE VIEW w AS SELECT v FROM t;
     CREATE TRIGGER adds INSTEAD OF INSERT ON w BEGIN INSERT INTO t VALUES (new.v); END`,
    'INSERT INTO w VALUES (1)',
  ],
  [
    'a cascade',
    `${keyedTable}; CREATE TABLE c (t REFERENCES t ON DELETE CASCADE); INSERT INTO t (id) VALUES (1); INSERT INTO c VALUES (1)`,
    'DELETE FROM t',
  ],
  [
    'FTS5',
    `${keylessTable}; CREATE VIRTUAL TABLE f USING fts5 (v)`,
    `INSERT INTO f VALUES ('red wine'), ('red rose'); DELETE FROM f WHERE f MATCH 'wine';
     INSERT INTO t SELECT rank FROM f ('red')`,
  ],
  [
    'an R*Tree',
    'CREATE VIRTUAL TABLE r USING rtree (id, low, high)',
    'INSERT INTO r VALUES (NULL, 0, 1), (NULL, 5, 6); DELETE FROM r WHERE low < 2',
  ],
  [
    'defaults with the time and random values',
    `CREATE TABLE t (at DEFAULT CURRENT_TIMESTAMP, token DEFAULT (hex(randomblob(8))), v)`,
    `INSERT INTO t (v) VALUES (random()), (unixepoch('now', 'subsec'))`,
  ],
  ['a write after WITH', keylessTable, 'with n (v) AS (VALUES (1), (2))insert INTO t SELECT v FROM n'],
  [
    'a write after a comment',
    keylessTable,
    '/* SELECT */ INSERT INTO t VALUES (1); -- select\nREPLACE INTO t VALUES (2)',
  ],
  [
    'last_insert_rowid() and changes()',
    keylessTable,
    `INSERT INTO t VALUES (last_insert_rowid()), (changes()); SELECT * FROM t;
     INSERT INTO t VALUES (last_insert_rowid()), (changes())`,
  ],
])('a replay is faithful with %s', (_, schema, script) => {
  const { seen } = replicate(schema, (db) => {
    for (const sql of script.split(';')) db.prepare(sql).run()
  })

  // `replicate` has compared the members. This shows that the script has changed something.
  expect(seen).not.toEqual(contentsOf(openWith(schema)))
})

test.each<[string, SqlValue]>([
  ['NaN', Number.NaN],
  ['Infinity', Infinity],
  ['-Infinity', -Infinity],
  ['-0', -0],
  ['the smallest number', Number.MIN_VALUE],
  ['a bigint', -(2n ** 63n)],
  ['a blob', Uint8Array.of(0, 10, 255)],
  ['a part of a buffer', Buffer.from('abcdef').subarray(2, 4)],
  ['an empty blob', new Uint8Array(0)],
  ['an empty part of a buffer', Buffer.from('abc').subarray(1, 1)],
  ['a text with NUL and line breaks', 'a\0b\n\t\u2028'],
  ['a lone surrogate', 'a\ud800'],
  ['a text that looks encoded', '~["n","1"]'],
  ['null', null],
])('a parameter may be %s', (_, value) => {
  const { outcome } = replicate(keylessTable, (db) => {
    db.prepare('INSERT INTO t VALUES (?)').run(value)
    return db.prepare('INSERT INTO t VALUES (:v), ($w), (?)').run({ v: value, $w: value }, value).changes
  })

  expect(outcome).toBe(3)
})

test('a parameter is recorded as it was during its statement', () => {
  const { values } = replicate(keylessTable, (db) => {
    const named = { v: new Uint8Array(1) }
    for (const byte of [1, 2]) {
      named.v.fill(byte)
      db.prepare('INSERT INTO t VALUES (:v)').run(named)
    }
  })

  expect(values()).toEqual([Uint8Array.of(1), Uint8Array.of(2)])
})

test.each<[string, unknown[]]>([
  ['undefined', [undefined]],
  ['a Date', [new Date(0)]],
  ['an array', [['-0']]],
  ['a function in a named parameter', [{ v: () => 1 }, 1]],
  ['an unknown name', [{ unknown: 1 }, 1]],
  ['too few parameters', []],
  ['too many parameters', [1, 2]],
  ['a bigint beyond 64 bits', [2n ** 64n]],
])('a command may continue after a statement with %s has failed', (_, parameters) => {
  const { values } = replicate(keylessTable, (db) => {
    const insert = db.prepare('INSERT INTO t VALUES (?)')
    caught(() => insert.run(...(parameters as SqlValue[])))
    insert.run('later')
  })

  expect(values()).toEqual(['later'])
})

test('a failed statement keeps the rows that it kept on the leader', () => {
  const { values } = replicate(keyedTable, (db) => {
    db.prepare('INSERT INTO t (v) VALUES (1)').run()
    // A conflict normally undoes its whole statement, but `OR FAIL` keeps the rows before the conflict.
    caught(() => db.prepare('INSERT INTO t (v) VALUES (2), (1)').run())
    caught(() => db.prepare('INSERT OR FAIL INTO t (v) VALUES (3), (1), (4)').run())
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
      caught(() => db.transaction(insertAndThrow))
    })
    db.prepare('INSERT INTO t VALUES (last_insert_rowid())').run()
  })

  // The undone insert had rowid 2, and `last_insert_rowid()` still returns that.
  expect(values()).toEqual(['kept', 2])
})

test('RETURNING writes all rows, whichever of them the command reads', () => {
  const { outcome, values } = replicate(keylessTable, (db) => {
    const insert = db.prepare('INSERT INTO t VALUES (?), (?) RETURNING v')
    return [insert.get(1, 2), insert.all(3, 4)]
  })

  expect(outcome).toEqual([{ v: 1 }, [{ v: 3 }, { v: 4 }]])
  expect(values()).toEqual([1, 2, 3, 4])
})

test('an integer that RETURNING cannot give as a number fails the same calls in a replay', () => {
  // The first row returns 0, and the second 2⁶⁰, which only a bigint can hold. `get` reads only the first.
  const sql = 'INSERT INTO t VALUES (1), (2) RETURNING (v - 1) << 60 AS large'

  const { outcome } = replicate(keylessTable, (db) => [
    db.prepare(sql).get(),
    db.prepare(sql, { readBigInts: true }).all(),
    caught(() => db.prepare(sql).all()),
  ])

  expect(outcome).toEqual([{ large: 0 }, [{ large: 0n }, { large: 2n ** 60n }], expect.stringContaining('readBigInts')])
})

test('a replay skips the random numbers that queries and JavaScript have drawn', () => {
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
  const insert = (db: Database): unknown => (kept ??= db.prepare('INSERT INTO t VALUES (random())')).run()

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

test('a replay throws if a statement has another outcome than on the leader', () => {
  const insert = (db: Database): unknown => db.prepare('INSERT INTO t (v) VALUES (1)').run()
  // On the leader, the first insert succeeds, and the second fails because the row then exists.
  const [succeeded, failed] = record(openWith(keyedTable), insert, (db) => caught(() => insert(db)))

  // Replay each of them on a database in which it has the opposite outcome.
  const withRow = openWith(`${keyedTable}; INSERT INTO t (v) VALUES (1)`)
  expect(() => recorderIn(withRow).replay(succeeded?.writes ?? '', context)).toThrow('UNIQUE')

  const withoutRow = openWith(keyedTable)
  expect(() => recorderIn(withoutRow).replay(failed?.writes ?? '', context)).toThrow('failed on the leader')
})
