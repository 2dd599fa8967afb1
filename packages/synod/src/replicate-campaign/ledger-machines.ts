/**
 * The campaign's ledger, on collections and on SQLite.
 *
 * @module
 */
import { collections, table, type StorageMachine } from '../machine/index.ts'
import type { Tables } from '../machine/collections/table.ts'
import { sqlite, type Database } from '../sqlite/index.ts'
import { beginning, declarationsOf, type Access, type Edition, type Entry } from './ledger-commands.ts'

export type LedgerMachine = StorageMachine<unknown, unknown, unknown, Entry>

export interface LedgerStorage {
  readonly build: (edition: Edition) => LedgerMachine
  readonly entriesOf: (state: unknown) => Entry[]
  readonly lastOf: (state: unknown) => Entry
}

// Collections

const schema = { ledger: table<number, Entry>() }
type Rows = Tables<typeof schema>

const rows: Access<Rows> = {
  last: ({ ledger }) => ledger.get(ledger.size) ?? beginning,
  insert: ({ ledger }, entry) => ledger.set(entry.place, entry),
}

function onCollections(edition: Edition): LedgerMachine {
  const { version } = edition
  const upgrade = version === 2 && { previous: onCollections({ ...edition, version: 1 }) }
  return collections(schema, { ...declarationsOf(rows, edition), version, ...upgrade }) as LedgerMachine
}

// SQLite

const migrations = [
  'CREATE TABLE ledger (place INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT, mark TEXT, after TEXT, salt INTEGER, at TEXT)',
  'ALTER TABLE ledger ADD note TEXT',
]
const selection = 'SELECT place, id, mark, after FROM ledger ORDER BY place'

/** The database chooses the place, and the members compare its random numbers and times. */
const insertion = "INSERT INTO ledger (id, mark, after, salt, at) VALUES (?, ?, ?, random(), datetime('now', 'subsec'))"

const statements: Access<Database> = {
  last: (db) => ({ ...(db.prepare<Entry>(`${selection} DESC LIMIT 1`).get() ?? beginning) }),
  insert: (db, { id, mark, after }) => void db.prepare(insertion).run(id, mark, after),
}

function onSqlite(edition: Edition): LedgerMachine {
  const declarations = declarationsOf(statements, edition)
  return sqlite({ ...declarations, migrations: migrations.slice(0, edition.version) }) as LedgerMachine
}

export const ledgerStorages: Readonly<Record<'collections' | 'sqlite', LedgerStorage>> = {
  collections: {
    build: onCollections,
    entriesOf: (state) => Array.from((state as Rows).ledger.range(), ([, entry]) => entry),
    lastOf: (state) => rows.last(state as Rows),
  },
  sqlite: {
    build: onSqlite,
    entriesOf: (state) => Array.from((state as Database).prepare<Entry>(selection).all(), (row) => ({ ...row })),
    lastOf: (state) => statements.last(state as Database),
  },
}
