import { eq, sql } from 'drizzle-orm'
import { alias, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { expect, test } from 'vitest'
import { apply, context, open, sumOf, tentatively, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import { sqlite, type Database } from '../../index.ts'
import { drizzle, type DrizzleDatabase } from './drizzle.ts'

// Goal: during a rollout, new code runs on the old schema until the cluster switches to the new version. The new column
// `jobs.tag` is pending until then: the code knows it, but the database lacks it. A pending column must not affect the
// checksum that members compare (`sumOf`), and must not be ignored after the switch.
//
// `tentatively(store, change)` commits a change, or rolls it back if it throws. Reads use `store.state`.

const schema = `CREATE TABLE jobs (id INTEGER PRIMARY KEY, title TEXT, size AS (length(title)));
  INSERT INTO jobs VALUES (1, 'a'), (2, 'b');
  CREATE TABLE edits (id); CREATE VIEW history AS SELECT * FROM edits`
// `tag` must come first for the join test: Drizzle takes a joined row to be missing if its first column is null.
// `size` is a generated column, which can be read but not written. No test checks its value.
const jobs = sqliteTable('jobs', {
  tag: text(),
  id: integer().primaryKey(),
  title: text(),
  size: integer().generatedAlwaysAs(sql`length(title)`),
})
const edits = sqliteTable('edits', { id: integer() })

/** Opens a store at version 1 with the code of version 2, whose migration adds `tag` with this default. */
function beforeSwitch(defaultSql = 'NULL', furtherStatements: readonly string[] = []): Store {
  // SQLite adds a column whose default is an expression only to an empty table.
  const addTag = `DELETE FROM jobs; ALTER TABLE jobs ADD tag TEXT DEFAULT ${defaultSql}`
  const migrations = [schema, [addTag, ...furtherStatements].join('; ')]
  const machine = sqlite({ migrations, commands: { apply }, rollout: { from: 1, to: 2, commands: {} } })
  return open(undefined, machine as never)
}

/** Runs `work` as a command, and commits it. The machine's only command, `apply`, calls the function that it gets. */
function command<Result>(store: Store, work: (orm: DrizzleDatabase) => Result): Result {
  const call = ['apply', (db: Database) => work(drizzle(db))]
  return tentatively(store, () => store.apply(call as never, context)) as Result
}

/** Joins each job with the next one. Returns the ID of each next job, or 'missing' if there is none. */
function joined(orm: Pick<DrizzleDatabase, 'select'>): unknown[] {
  const next = alias(jobs, 'next')
  const rows = orm
    .select()
    .from(jobs)
    .leftJoin(next, eq(next.id, sql`${jobs.id} + 1`))
    .all()
  return rows.map((row) => (row.next === null ? 'missing' : row.next.id))
}

test('a pending column does not decide whether a joined row exists', () => {
  // A pending column reads as its default. A null must not hide job 2, and 'new' must not make up a job 3.
  for (const store of [beforeSwitch(), beforeSwitch("'new'")]) {
    expect(command(store, joined)).toEqual([2, 'missing'])
    expect(joined(drizzle(store.state))).toEqual([2, 'missing'])
  }
})

test.each([
  ['fresh', 'fresh'],
  [`"it's ""new"""`, `it's "new"`],
  ["('a' || 'b')", 'ab'],
  ['null', null],
])('a pending column with the default %s reads as %s', (defaultSql, tag) => {
  expect(command(beforeSwitch(defaultSql), (orm) => orm.select().from(jobs).get()?.tag)).toBe(tag)
})

test('a pending column with a random default is refused', () => {
  expect(() => beforeSwitch('(hex(randomblob(8)))')).toThrow('jobs.tag has a random default')
})

test('a view that gains a column is refused', () => {
  // The view `history` selects all columns of `edits`.
  expect(() => beforeSwitch('NULL', ['ALTER TABLE edits ADD author'])).toThrow('history.author to a view')
})

test('an update of only pending columns changes nothing that members compare', () => {
  const store = beforeSwitch()
  // A new store gets its schema and rows only with its first command.
  command(store, () => undefined)
  const sum = sumOf(store)

  command(store, (orm) => orm.update(jobs).set({ tag: 'x' }).run())
  command(store, (orm) =>
    orm
      .insert(jobs)
      .values({ id: 1 })
      .onConflictDoUpdate({ target: jobs.id, set: { tag: 'x' } })
      .run(),
  )

  expect(sumOf(store)).toBe(sum)
})

test('an update with only unknown fields fails, as with the old code', () => {
  const patch: object = { misspelled: 1 }

  expect(() => command(beforeSwitch(), (orm) => orm.update(edits).set(patch).returning().all())).toThrow('syntax error')
})

test('a database or a statement that is kept beyond the switch does not drop the new column', () => {
  const store = beforeSwitch()
  const insertTag = (orm: DrizzleDatabase) => orm.insert(jobs).values({ tag: 'x' }).returning({ tag: jobs.tag })
  let kept!: { orm: DrizzleDatabase; insertOfTag: { get(): unknown }; queryWithoutTag: { all(): unknown } }
  command(store, (orm) => {
    kept = { orm, insertOfTag: insertTag(orm).prepare(), queryWithoutTag: orm.select().from(edits).prepare() }
  })

  // Switch to version 2.
  tentatively(store, () => store.migrate(2, context))

  // The kept database now stores the tag. The kept insert was prepared without that column, so it must fail.
  expect(command(store, () => insertTag(kept.orm).get())).toEqual({ tag: 'x' })
  expect(() => command(store, () => kept.insertOfTag.get())).toThrow('prepared before a migration')
  expect(command(store, () => kept.queryWithoutTag.all())).toEqual([])
})
