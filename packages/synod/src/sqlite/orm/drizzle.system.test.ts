import { execFileSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eq, relations, sql, TransactionRollbackError } from 'drizzle-orm'
import { blob, customType, integer, numeric, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { expect, expectTypeOf, test } from 'vitest'
import { apply, context, folder, open, perform, run } from '../../../test/fixtures/sqlite-store.ts'
import { sumOf, tentatively, type Store } from '../../../test/fixtures/sqlite-store.ts'
import { withInputs } from '../../replicate/ambient/command-scope.ts'
import { nodeModules, wrapPlatform } from '../../replicate/ambient/platform-wrappers.ts'
import { sqlite } from '../index.ts'
import { readMigrations } from './drizzle-migrations.ts'
import { drizzle, type DrizzleDatabase } from './drizzle.ts'

// Goal: Drizzle works inside commands and queries as it does on better-sqlite3, and the migrations of drizzle-kit run
// unchanged. A `Store` is one member's database. `perform` and `run` apply a function or SQL to it as a command, and
// `store.state` is the read-only handle that queries get.

const tenants = sqliteTable('tenants', { id: integer().primaryKey() })
const jobs = sqliteTable('jobs', {
  id: text()
    .primaryKey()
    .$defaultFn(() => crypto.randomUUID()),
  tenantId: integer(),
  at: integer({ mode: 'timestamp_ms' }).$defaultFn(() => new Date()),
  done: integer({ mode: 'boolean' }),
  body: blob({ mode: 'buffer' }),
  big: blob({ mode: 'bigint' }),
  wide: numeric({ mode: 'bigint' }),
  tags: text({ mode: 'json' }).$type<string[]>(),
})
const schema = {
  tenants,
  jobs,
  ofTenants: relations(tenants, ({ many }) => ({ jobs: many(jobs) })),
  ofJobs: relations(jobs, ({ one }) => ({
    tenant: one(tenants, { fields: [jobs.tenantId], references: [tenants.id] }),
  })),
}
const config = { schema, casing: 'snake_case' } as const
const tables = `CREATE TABLE tenants (id INTEGER PRIMARY KEY); INSERT INTO tenants VALUES (7);
  CREATE TABLE jobs (id TEXT PRIMARY KEY, tenant_id INTEGER, at INTEGER, done INTEGER, body BLOB, big BLOB, wide NUMERIC, tags TEXT)`

const openStore = (): Store => open(undefined, sqlite({ migrations: [tables], apply }))
const command = (store: Store, work: (orm: DrizzleDatabase<typeof schema>) => unknown): unknown =>
  perform(store, (db) => work(drizzle(db, config)))

test('a custom column type reads a blob as a Buffer', () => {
  const hex = customType<{ data: string; driverData: Buffer }>({
    dataType: () => 'blob',
    toDriver: (digits) => Buffer.from(digits, 'hex'),
    fromDriver: (bytes) => bytes.toString('hex'),
  })
  const table = sqliteTable('jobs', { body: hex() })
  const row = { body: 'abcd' }

  expect(command(openStore(), (orm) => orm.insert(table).values(row).returning().get())).toEqual(row)
})

test.each([Buffer.from([0, 255]), Buffer.alloc(0)])('each column type comes back as it was written (%#)', (body) => {
  const job = {
    id: 'j',
    tenantId: 7,
    at: new Date(5),
    done: true,
    body,
    big: 2n ** 70n,
    wide: 2n ** 60n + 1n,
    tags: ['a'],
  }

  expect(command(openStore(), (orm) => orm.insert(jobs).values(job).returning().get())).toEqual(job)
})

test('joins and relational queries keep columns with the same name apart', () => {
  const store = openStore()
  command(store, (orm) => orm.insert(jobs).values({ id: 'j', tenantId: 7 }).run())
  const orm = drizzle(store.state, config)

  const joined = orm.select().from(jobs).innerJoin(tenants, eq(tenants.id, jobs.tenantId)).limit(1).all()
  expect(joined).toMatchObject([{ jobs: { id: 'j' }, tenants: { id: 7 } }])

  const nested = orm.query.tenants.findFirst({ with: { jobs: { columns: { id: true } } } }).sync()
  expect(nested).toEqual({ id: 7, jobs: [{ id: 'j' }] })
  expectTypeOf(nested).toEqualTypeOf<{ id: number; jobs: { id: string }[] } | undefined>()
  expectTypeOf(orm).not.toHaveProperty('insert')
})

test('a read can use a prepared statement and raw SQL', () => {
  const orm = drizzle(openStore().state, config)
  const byId = orm
    .select()
    .from(tenants)
    .where(eq(tenants.id, sql.placeholder('id')))
    .prepare()

  expect(byId.get({ id: 7 })).toEqual({ id: 7 })
  expect(byId.get({ id: 8 })).toBeUndefined()
  expect(orm.get(sql`SELECT 1 AS n`)).toEqual({ n: 1 })
})

test('a nested transaction undoes only its own changes, also in the checksum', () => {
  const store = openStore()
  const other = openStore()

  command(store, (orm) =>
    orm.transaction((outer) => {
      outer.insert(tenants).values({ id: 1 }).run()
      const undone = (): unknown => outer.transaction((inner) => [inner.delete(tenants).run(), inner.rollback()])
      expect(undone).toThrow(TransactionRollbackError)
    }),
  )

  run(other, 'INSERT INTO tenants VALUES (1)')
  expect(run(store, 'SELECT id FROM tenants')).toEqual([{ id: 1 }, { id: 7 }])
  expect(sumOf(store)).toBe(sumOf(other))
})

test('an async transaction is refused', () => {
  const store = openStore()

  expect(() => command(store, (orm) => void orm.transaction(async () => 1))).toThrow('`transaction` must not be async')
})

test('raw SQL throws the error of SQLite', () => {
  expect(() => command(openStore(), (orm) => orm.run(sql`INSERT INTO tenants VALUES (7)`))).toThrow('UNIQUE constraint')
})

test('defaults that are computed in JavaScript are the same on all members', () => {
  // `wrapPlatform` makes `Date` and `crypto` deterministic inside a command. `withInputs` gives a command its time and
  // its seed, as a member does. Both stores must therefore compute the same `id` and `at` for the two empty rows.
  wrapPlatform(nodeModules())

  const [one, other] = [openStore(), openStore()].map((store) =>
    withInputs({ command: 1, time: 5, seed: 'a' }, () =>
      command(store, (orm) => orm.insert(jobs).values([{}, {}]).returning().all()),
    ),
  )

  expect(one).toEqual(other)
})

test('the error for a folder without migrations names it', () => {
  const empty = folder()

  expect(() => readMigrations(empty)).toThrow(`${empty} has no meta/_journal.json`)
})

/** A Drizzle schema of three related tables. `constraint` is added to a column of two of them. */
const source = (constraint: string): string => `
  import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
  const columns = () => ({ id: integer().primaryKey({ autoIncrement: true }), name: text().unique()${constraint} })
  const cascade = { onDelete: 'cascade' }
  export const a = sqliteTable('a', { ...columns(), up: text().references(() => a.name, cascade) })
  export const b = sqliteTable('b', { ...columns(), up: text().references(() => a.name, cascade) })
  export const c = sqliteTable('c', { up: integer().references(() => b.id, cascade) })`

test('the migrations of drizzle-kit run as generated, and rebuild several tables without losing rows', () => {
  const cwd = folder()
  const modules = join(import.meta.dirname, '../../../../../node_modules')
  symlinkSync(modules, join(cwd, 'node_modules'))

  const generate = (constraint: string, ...flags: string[]): string[] => {
    writeFileSync(join(cwd, 'schema.ts'), source(constraint))
    const kit = join(modules, 'drizzle-kit/bin.cjs')
    execFileSync(process.execPath, [kit, 'generate', '--dialect=sqlite', '--schema=schema.ts', ...flags], { cwd })
    return readMigrations(join(cwd, 'drizzle'))
  }

  // `previous` is the deployed machine, with only the first migration. The second migration adds NOT NULL, for which
  // drizzle-kit rebuilds two tables.
  const previous = sqlite({ migrations: generate(''), apply })
  expect(generate('.notNull()')[1]?.match(/DROP TABLE/g)).toHaveLength(2)

  // The third is written by hand: with a byte order mark, CRLF, and no semicolon before its breakpoint.
  generate('.notNull()', '--custom', '--name=fill')
  const custom =
    '\uFEFFINSERT INTO c SELECT id FROM b -- one\r\n--> statement-breakpoint\r\nINSERT INTO c SELECT id FROM b'
  writeFileSync(join(cwd, 'drizzle/0002_fill.sql'), custom)

  const store = open(folder(), sqlite({ previous, migrations: readMigrations(join(cwd, 'drizzle')), apply }))

  // The store is still at version 1. Give each table one row, and then run the second and third migrations.
  for (const row of [`a VALUES (1, 'x', 'x')`, `b VALUES (1, 'y', 'x')`, 'c VALUES (1)'])
    run(store, `INSERT INTO ${row}`)

  tentatively(store, () => store.migrate(3, context))

  // This is the product of the tables' sizes: a and b have kept their rows, and c has gained two.
  expect(run(store, 'SELECT count(*) AS n FROM a, b, c')).toEqual([{ n: 3 }])
  expect(() => run(store, 'UPDATE b SET name = NULL')).toThrow('NOT NULL')
})
