import { execFileSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apply, context, folder, open, run } from '../../../../test/fixtures/sqlite-store.ts'
import { tentatively } from '../../../../test/fixtures/sqlite-store.ts'
import { sqlite } from '../../index.ts'
import { readMigrations } from './drizzle-migrations.ts'

// Goal: the migrations that the real drizzle-kit generates run unchanged. `open` starts one member's database, `run`
// applies SQL to it as a command, and `tentatively` commits a change unless it throws.

test('the error for a folder without migrations names it', () => {
  const empty = folder()

  expect(() => readMigrations(empty)).toThrow(`${empty} has no meta/_journal.json`)
})

/** A Drizzle schema of three related tables. `constraint` is added to a column of two of them. */
const schemaSource = (constraint: string): string => `
  import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
  const columns = () => ({ id: integer().primaryKey({ autoIncrement: true }), name: text().unique()${constraint} })
  const cascade = { onDelete: 'cascade' }
  export const a = sqliteTable('a', { ...columns(), up: text().references(() => a.name, cascade) })
  export const b = sqliteTable('b', { ...columns(), up: text().references(() => a.name, cascade) })
  export const c = sqliteTable('c', { up: integer().references(() => b.id, cascade) })`

test('the migrations of drizzle-kit run as generated, and rebuild several tables without losing rows', () => {
  const cwd = folder()
  const modules = join(import.meta.dirname, '../../../../../../node_modules')
  symlinkSync(modules, join(cwd, 'node_modules'))

  /** Lets drizzle-kit generate the next migration, and returns all migrations so far. */
  const generate = (constraint: string, ...flags: string[]): string[] => {
    writeFileSync(join(cwd, 'schema.ts'), schemaSource(constraint))
    const kit = join(modules, 'drizzle-kit/bin.cjs')
    execFileSync(process.execPath, [kit, 'generate', '--dialect=sqlite', '--schema=schema.ts', ...flags], { cwd })
    return readMigrations(join(cwd, 'drizzle'))
  }

  // `previous` is the deployed machine, with only the first migration. The second migration adds NOT NULL, for which
  // drizzle-kit rebuilds two tables.
  const previous = sqlite({ migrations: generate(''), apply })
  const [, secondMigration] = generate('.notNull()')
  expect(secondMigration?.match(/DROP TABLE/g)).toHaveLength(2)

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
