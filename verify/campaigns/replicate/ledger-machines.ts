/**
 * The campaign's state machine on each kind of storage.
 *
 * @module
 */
import type { Tables } from '../../../packages/synod/src/machine/collections/table.ts'
import { collections, reply, table, type StorageMachine, type ExecutionOption } from 'synod/internal/machine'
import { versioned } from '../../../packages/synod/src/machine/plain/versioned.ts'
import { sqlite, type Database } from 'synod/internal/sqlite'
import { beginning, declarationsOf, withoutSource } from './ledger-commands.ts'
import type { Access, Command, Edition, Entry } from './ledger-commands.ts'
import { expectedNotes, findNotes, type NotesView } from './notes.ts'

export type LedgerMachine = StorageMachine<unknown, unknown, unknown, Entry>

/** Reads a state. */
interface LedgerReader {
  readonly entriesOf: (state: unknown) => readonly Entry[]
  readonly lastOf: (state: unknown) => Entry
  readonly notesOf: (state: unknown) => NotesView
}

/** All calls wait for the switch to version 2. */
const waitingRollout = { from: 1, to: 2, commands: {} }

// Collections

const schema = { ledger: table<number, Entry>(), notes: table<string, string>() }
const extendedSchema = { ...schema, places: table<string, number>() }
type Rows = Tables<typeof schema> & Partial<Tables<typeof extendedSchema>>

const rows: Access<Rows> = {
  last: ({ ledger }) => ledger.get(ledger.size) ?? beginning,
  insert({ ledger, places }, entry) {
    ledger.set(entry.place, entry)
    places?.set(entry.id, entry.place)
  },
  writeNote({ notes }, { key, text }) {
    if (text === undefined) notes.delete(key)
    else notes.set(key, text)
  },
}

const rowsReader: LedgerReader = {
  entriesOf: (state) => Array.from((state as Rows).ledger.range(), ([, entry]) => entry),
  lastOf: (state) => rows.last(state as Rows),
  notesOf(state) {
    const { notes } = state as Rows
    return { size: notes.size, listed: [...notes.range()], found: findNotes((key) => notes.get(key)) }
  },
}

export function onCollections(edition: Edition): LedgerMachine {
  const { version } = edition
  const upgrade = version === 2 && { previous: onCollections({ ...edition, version: 1 }), rollout: waitingRollout }

  const tables = edition.hasExtraTable ? extendedSchema : schema
  return collections(tables, {
    ...declarationsOf(rows, edition),
    ...optionOf(edition),
    version,
    ...upgrade,
  }) as LedgerMachine
}

// An immutable state, and its conversion to collections

/** The immutable state is the list of entries. A command changes a copy of it. There are no notes. */
const list: Access<Entry[]> = {
  last: (entries) => entries.at(-1) ?? beginning,
  insert: (entries, entry) => void entries.push(entry),
  writeNote: () => undefined,
}

const listReader: LedgerReader = {
  entriesOf: (state) => state as Entry[],
  lastOf: (state) => list.last(state as Entry[]),
  notesOf: (state) => expectedNotes(state as Entry[]),
}

export function onImmutableState(edition: Edition): LedgerMachine {
  const { commands, inputs } = declarationsOf(list, edition)
  const onCopy =
    (command: Command<Entry[]>) =>
    (...[entries, input, context]: Parameters<Command<Entry[]>>) => {
      const copy = [...entries]
      return reply(copy, command(copy, input, context))
    }

  const pureCommands = Object.fromEntries(
    Object.entries(commands).map(([name, command]) => [name, withoutSource(onCopy(command))]),
  )
  return versioned({ initial: withoutSource((): Entry[] => []), commands: pureCommands, inputs }) as LedgerMachine
}

/** Version 2 of an immutable machine. Its calls do not wait for the switch, so some are in flight when it happens. */
export function convertedToCollections(edition: Edition, previous: LedgerMachine): LedgerMachine {
  return collections(schema, {
    ...declarationsOf(rows, edition),
    ...optionOf(edition),
    version: 2,
    previous,
    rollout: { from: 1, to: 2, commands: { append: true, plan: true, rewrite: true, look: true, fail: true } },
    migrate: withoutSource(copyIntoTables),
  }) as LedgerMachine
}

function copyIntoTables({ ledger, notes }: Rows, old: unknown): undefined {
  const entries = listReader.entriesOf(old)
  for (const entry of entries) ledger.set(entry.place, entry)
  for (const [key, text] of expectedNotes(entries).listed) notes.set(key, text)
}

// SQLite

const migrations = [
  `CREATE TABLE ledger (place INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT, mark TEXT, after TEXT, salt INTEGER, at TEXT);
   CREATE TABLE notes (key TEXT PRIMARY KEY, text TEXT)`,
  'ALTER TABLE ledger ADD remark TEXT',
]
const selection = 'SELECT place, id, mark, after FROM ledger ORDER BY place'

/** The database chooses the place, and the members compare its random numbers and times. */
const insertion = "INSERT INTO ledger (id, mark, after, salt, at) VALUES (?, ?, ?, random(), datetime('now', 'subsec'))"

const statements: Access<Database> = {
  last: (db) => ({ ...(db.prepare<Entry>(`${selection} DESC LIMIT 1`).get() ?? beginning) }),
  insert: (db, { id, mark, after }) => void db.prepare(insertion).run(id, mark, after),
  writeNote(db, { key, text }) {
    if (text === undefined) db.prepare('DELETE FROM notes WHERE key = ?').run(key)
    else db.prepare('INSERT OR REPLACE INTO notes VALUES (?, ?)').run(key, text)
  },
}

const databaseReader: LedgerReader = {
  entriesOf: (state) => Array.from((state as Database).prepare<Entry>(selection).all(), (row) => ({ ...row })),
  lastOf: (state) => statements.last(state as Database),
  notesOf(state) {
    const all = (state as Database).prepare<{ key: string; text: string }>('SELECT * FROM notes ORDER BY key').all()
    const notes = all.map(({ key, text }) => [key, text] as const)
    return { size: notes.length, listed: notes, found: notes }
  },
}

export function onSqlite(edition: Edition): LedgerMachine {
  const { version } = edition
  return sqlite({
    ...declarationsOf(statements, edition),
    ...optionOf(edition),
    migrations: migrations.slice(0, version),
    ...(version === 2 && { rollout: waitingRollout }),
  }) as LedgerMachine
}

/** Reads a state of any of these machines. */
export const reader: LedgerReader = {
  entriesOf: (state) => readerOf(state).entriesOf(state),
  lastOf: (state) => readerOf(state).lastOf(state),
  notesOf: (state) => readerOf(state).notesOf(state),
}

function readerOf(state: unknown): LedgerReader {
  if (Array.isArray(state)) return listReader
  return 'ledger' in (state as object) ? rowsReader : databaseReader
}

function optionOf({ execution }: Edition): ExecutionOption {
  return execution === 'default' ? {} : { execution }
}
