/**
 * Most dumps leave out the rowids of a table that has no INTEGER PRIMARY KEY. Its rows are then numbered anew, and the
 * gaps that deletions have left are closed. But a search index is dumped as it is, with the old rowids, and so would find
 * other rows. This module rebuilds such an index if that provably restores it, and otherwise refuses the dump.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { isLocalError, sqliteConstants } from '../node-sqlite.ts'
import { firstTokensOf, foldCase } from '../statements/sql-tokens.ts'
import { identifier, tablesOf } from '../tables.ts'
import { fullTextIndexesOf, type FullTextIndex } from './full-text-indexes.ts'

const rowidNames = new Set(['ROWID', '_ROWID_', 'OID'])

/** The suffixes of the shadow tables that have a row for each entry: in FTS4 and FTS5, in FTS3, and in an R*Tree. */
const entryTableSuffixes = ['_docsize', '_content', '_rowid']

/** The suffixes of the shadow tables that have the index itself: in FTS5, in FTS3 and FTS4, and in an R*Tree. */
const indexTableSuffixes = ['_data', '_segdir', '_node']

/** Records how a dump fills its tables. All names are in lower case. */
export class FilledTables {
  readonly all: Set<string> = new Set()
  readonly withoutRowids: Set<string> = new Set()

  /** Returns the table's name. Dumps write `INSERT INTO table VALUES`, or `INSERT INTO table(rowid, …) VALUES`. */
  noteInsert(sql: string): string {
    // Two more tokens leave room for a clause such as `OR IGNORE`.
    const tokens = firstTokensOf(sql, 7)
    const [table, parenthesis, firstColumn] = tokens.slice(tokens.findIndex(({ word }) => word === 'INTO') + 1)
    const name = foldCase(table?.name ?? '')
    const hasRowid = parenthesis?.word === '(' && rowidNames.has(firstColumn?.word ?? '')

    this.all.add(name)
    if (!hasRowid) this.withoutRowids.add(name)
    return name
  }
}

/** Throws if an index may refer to other rows than it did in the original database. The schema must be usable. */
export function repairSearchIndexes(db: DatabaseSync, filled: FilledTables): void {
  const tables = tablesOf(db).map(({ name, type }) => ({ name: foldCase(name), type }))

  // An index that the script has built through INSERTs or triggers already has the new rowids.
  const isCopied = (index: string): boolean => indexTableSuffixes.some((suffix) => filled.all.has(index + suffix))
  const virtualTables = tables.filter(({ type }) => type === 'virtual').map(({ name }) => name)
  const unchecked = new Set(virtualTables.filter((name) => isCopied(name)))

  for (const index of fullTextIndexesOf(db)) {
    const { name, content } = index
    if (content === undefined || !unchecked.has(foldCase(name))) continue
    unchecked.delete(foldCase(name))

    const keyReads = accessesOf(db, `SELECT ${identifier(content.key)} FROM ${identifier(content.table)}`)
    const table = keyReads.find((read) => read.type === 'rowid' && filled.withoutRowids.has(read.table))?.table
    if (table !== undefined && !hasSameRowids(db, name, table)) rebuild(db, index, table)
  }

  // The other indexes have no content from which to rebuild them. Only their triggers show what they refer to.
  const renumbered = tables.filter(({ name, type }) => type === 'table' && filled.withoutRowids.has(name))
  for (const { name: table } of renumbered) {
    const indexes = tablesFilledWithRowids(db, table).filter((name) => unchecked.has(name))
    const misleading = indexes.find((index) => !hasSameRowids(db, index, table))
    if (misleading !== undefined) throw lostRowids(misleading, table)
  }
}

/** If an index has exactly the new rowids, the old ones had no gap, and so no row has moved. */
function hasSameRowids(db: DatabaseSync, index: string, table: string): boolean {
  const candidates = entryTableSuffixes.map((suffix) => foldCase(index) + suffix)
  const existing = new Set(tablesOf(db).map(({ name }) => foldCase(name)))
  const entryTable = candidates.find((name) => name !== table && existing.has(name))
  if (entryTable === undefined) return false

  return haveSameRows(db, `SELECT _rowid_ FROM ${identifier(entryTable)}`, `SELECT _rowid_ FROM ${identifier(table)}`)
}

/**
 * A rebuild indexes every row. The old index may have left some out on purpose, such as drafts, which a search must not
 * begin to find. So the new one must have the same terms, each in as many rows.
 */
function rebuild(db: DatabaseSync, { name, module }: FullTextIndex, table: string): void {
  const index = identifier(name)
  const terms = module === 'fts5' ? `fts5vocab(main, ${index}, col)` : `fts4aux(main, ${index})`
  db.exec(`CREATE VIRTUAL TABLE temp.synod_terms USING ${terms}`)
  db.exec('CREATE TABLE temp.synod_old_terms AS SELECT * FROM synod_terms')

  try {
    db.exec(`INSERT INTO main.${index} (${index}) VALUES ('rebuild')`)
  } catch (error) {
    // The index may have a column that its content lacks, and that only a trigger fills.
    throw isLocalError(error) ? error : lostRowids(name, table, error)
  }

  if (!haveSameRows(db, 'SELECT * FROM synod_terms', 'SELECT * FROM synod_old_terms')) throw lostRowids(name, table)
  db.exec('DROP TABLE temp.synod_terms; DROP TABLE temp.synod_old_terms')
}

function haveSameRows(db: DatabaseSync, first: string, second: string): boolean {
  const difference = `SELECT 1 WHERE EXISTS (${first} EXCEPT ${second}) OR EXISTS (${second} EXCEPT ${first})`
  return db.prepare(difference).get() === undefined
}

/** Returns the tables that are inserted into by those triggers of `table` which read a new row's rowid. */
function tablesFilledWithRowids(db: DatabaseSync, table: string): string[] {
  const accesses = accessesOf(db, `INSERT INTO ${identifier(table)} DEFAULT VALUES`)
  const rowidReads = accesses.filter((access) => access.type === 'rowid' && access.table === table)
  const triggers = new Set(rowidReads.map(({ trigger }) => trigger))

  return accesses
    .filter(({ type, trigger }) => type === 'insert' && triggers.has(trigger))
    .map((access) => access.table)
}

interface Access {
  /** `rowid` is the read of a rowid that no INTEGER PRIMARY KEY stands for. */
  readonly type: 'rowid' | 'insert'
  readonly table: string
  readonly trigger: string | null
}

/** Asks SQLite what a statement would do, also through views and triggers. */
function accessesOf(db: DatabaseSync, sql: string): Access[] {
  const codes = sqliteConstants()
  const accesses: Access[] = []

  db.setAuthorizer((action, first, column, _database, trigger) => {
    const table = foldCase(first ?? '')
    if (action === codes.SQLITE_READ && column === 'ROWID') accesses.push({ type: 'rowid', table, trigger })
    if (action === codes.SQLITE_INSERT) accesses.push({ type: 'insert', table, trigger })
    return codes.SQLITE_OK
  })
  try {
    db.prepare(sql)
    return accesses
  } finally {
    db.setAuthorizer(null)
  }
}

function lostRowids(index: string, table: string, cause?: unknown): Error {
  return new Error(
    `the search index ${index} refers to the rowids of table ${table}, which the dump leaves out, so it may find ` +
      'other rows. Import the SQLite file instead, or a dump from `sqlite3 FILE ".dump --preserve-rowids"`',
    { cause },
  )
}
