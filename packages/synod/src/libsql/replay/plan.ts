/**
 * A statement as it is prepared for one schema.
 *
 * @module
 */
import type { StatementSync } from 'node:sqlite'
import type { SqlValue } from '../../sqlite/database.ts'
import { sqliteConstants } from '../../sqlite/node-sqlite.ts'
import { discardRows } from '../../sqlite/statements/discard-rows.ts'
import { isReserved, type Access } from '../../sqlite/commands/statements/sql-rules.ts'
import { identifier, type Table } from '../../sqlite/tables.ts'
import { nativeArgumentsOf } from '../sql/parameters.ts'
import type { ParsedStatement } from './parsed-statement.ts'

/** What SQLite's authorizer has reported while a statement was prepared. All names are in lower case. */
export class Usage {
  /** The tables that the statement writes to, also through triggers and the actions of foreign keys. */
  readonly writtenTables: Set<string> = new Set()
  /** Whether SQLite must reload its schema afterward. See settings.ts. */
  changesSettings = false
  createdTable: string | undefined
  private droppedVirtualTable: string | undefined

  note(access: Access): void {
    const codes = sqliteConstants()
    const { action, first: table, inside } = access

    // The checksum's triggers write only to Synod's own tables.
    if (isReserved(inside)) return

    if (action === codes.SQLITE_CREATE_TABLE) this.createdTable ??= table
    if (action === codes.SQLITE_DROP_VTABLE) this.droppedVirtualTable = table

    // SQLite marks shadow tables by their names, and brings those marks up to date only when it loads the schema.
    const isVirtualDefinition = action === codes.SQLITE_CREATE_VTABLE || action === codes.SQLITE_DROP_VTABLE
    if (isVirtualDefinition || (isWrite(access) && table.startsWith('sqlite_stat'))) this.changesSettings = true

    // The changes to a table cannot be followed while it is dropped.
    if (isWrite(access) && table !== this.droppedVirtualTable) this.writtenTables.add(table)
  }

  /** Whether a full-text table writes its options. It prepares that write only while the statement runs. */
  isNestedOptionWrite(access: Access): boolean {
    return isWrite(access) && access.first.endsWith('_config') && !this.writtenTables.has(access.first)
  }
}

function isWrite({ action }: Access): boolean {
  const { SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE } = sqliteConstants()
  return action === SQLITE_INSERT || action === SQLITE_UPDATE || action === SQLITE_DELETE
}

/** The tables of SQLite that a statement may write to. */
const writableSystemTables = new Set(['sqlite_sequence', 'sqlite_stat1'])

export class Plan {
  /** The epoch of the schema. See `LiveSchema`. */
  readonly epoch: number
  readonly native: StatementSync
  readonly usage: Usage
  /** The shadow tables of the virtual tables that the statement writes to. */
  readonly shadows: readonly Table[]
  /** The queries for the largest rowid in the written tables that have no trigger to refuse it. */
  readonly rowidSearches: readonly string[]
  /** Whether the statement may run an action of a foreign key. It is found out on first use. */
  mayRunAction: boolean | undefined
  private readonly hasColumns: boolean

  constructor(epoch: number, native: StatementSync, usage: Usage, shadows: readonly Table[]) {
    this.epoch = epoch
    this.native = native
    this.usage = usage
    this.shadows = shadows
    this.hasColumns = native.columns().length > 0

    const systemTables = [...usage.writtenTables].filter((table) => writableSystemTables.has(table))
    this.rowidSearches = [...shadows.map(({ name }) => name), ...systemTables].map(
      (table) => `SELECT 1 FROM main.${identifier(table)} WHERE _rowid_ = 9223372036854775807`,
    )
  }

  /** Runs the statement to its end. `native` is another preparation of it, if the usual one does not fit. */
  run({ slots }: ParsedStatement, values: readonly SqlValue[], native: StatementSync = this.native): void {
    const parameters = nativeArgumentsOf(slots, values)
    native.setReadBigInts(true)

    // Nobody reads the rows of a RETURNING clause, and they might not fit into memory.
    if (this.hasColumns) discardRows(native, ...parameters)
    else native.run(...parameters)
  }
}
