import { eq, relations, sql, TransactionRollbackError } from 'drizzle-orm'
import { blob, customType, integer, numeric, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { expect, expectTypeOf, test } from 'vitest'
import { apply, open, perform, run } from '../../../../test/fixtures/sqlite-store.ts'
import { sumOf, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import { withInputs } from '../../../replicate/ambient/command-scope.ts'
import { nodeModules, wrapPlatform } from '../../../replicate/ambient/platform-wrappers.ts'
import { sqlite } from '../../index.ts'
import { drizzle, type DrizzleDatabase } from './drizzle.ts'

// Goal: Drizzle works inside commands and queries as it does on better-sqlite3. A `Store` is one member's database.
// `perform` and `run` apply a function or SQL to it as a command, and `store.state` is the read-only handle that
// queries get.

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
})

test('the type of a read-only handle offers no writes', () => {
  const orm = drizzle(openStore().state, config)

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
      const deleteAndRollBack = (): void =>
        outer.transaction((inner) => {
          inner.delete(tenants).run()
          inner.rollback()
        })
      expect(deleteAndRollBack).toThrow(TransactionRollbackError)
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
