import type { DatabaseSync } from 'node:sqlite'
import type { ChangeChecksum } from '../../sqlite/commands/checksums/change-checksum.ts'
import { foldCase } from '../../sqlite/statements/sql-tokens.ts'
import type { Table } from '../../sqlite/tables.ts'

/** The suffixes of the shadow tables that have a virtual table's rows, rowids or index. Each module has at least one. */
const shadowSuffixes = ['content', 'docsize', 'node', 'rowid', 'data', 'segdir']

/**
 * What a connection knows about a schema that can change with any statement. It looks each fact up on first use, so
 * that a schema change costs the same beside few tables and beside many.
 *
 * For the same reason, a table is _watched_, which means that it has the checksum's triggers, only from its first write
 * on. Members therefore watch different tables, and nothing that a statement does may depend on which.
 */
export class LiveSchema {
  /** Increases whenever the schema may have changed. A statement that was prepared earlier must be prepared again. */
  epoch = 0
  /** Whether the open SQLite transaction has changed the schema or the triggers, so that a rollback may undo that. */
  hasUnsavedChanges = false
  /** How often a table has got its triggers. */
  watchCount = 0
  private readonly db: DatabaseSync
  private readonly checksum: ChangeChecksum
  /** The names of the watched tables, in lower case. */
  private watched: Set<string> | undefined
  /** The results of `mentions`. */
  private readonly mentioned = new Map<string, boolean>()

  constructor(db: DatabaseSync, checksum: ChangeChecksum) {
    this.db = db
    this.checksum = checksum
  }

  /** Called after a statement that has only added something to the schema. */
  noteAddition(): void {
    this.epoch++
    this.mentioned.clear()
  }

  /** Called after any other change to the schema, including a rollback of one. */
  forget(): void {
    this.noteAddition()
    this.watched = undefined
  }

  /** Whether this is an ordinary table that has its triggers. It is valid after `watch`. */
  isWatched(name: string): boolean {
    return this.watched?.has(name) === true
  }

  /**
   * Called before a statement writes to these tables, whose names are in lower case. Watches the ordinary ones, and
   * returns the shadow tables of the virtual ones.
   */
  watch(names: Iterable<string>): Table[] {
    this.watched ??= this.namesFrom(`SELECT tbl_name AS name FROM temp.sqlite_master WHERE name GLOB 'synod_INSERT_*'`)

    const shadows: Table[] = []
    for (const name of names) {
      // SQLite's own tables cannot have triggers.
      if (this.watched.has(name) || name.startsWith('sqlite_')) continue

      const table = this.describe(name)
      if (table?.type === 'virtual') shadows.push(...this.shadowsOf(name))
      if (table?.type !== 'table') continue

      this.createTriggers(table)
      this.watched.add(name)
    }
    return shadows
  }

  private createTriggers({ name, hasRowid }: Table): void {
    // The triggers read the rowid under this name. They would miss the largest one, after which SQLite picks at random.
    const namesake = this.db.prepare(`SELECT 1 FROM pragma_table_xinfo(?) WHERE lower(name) = '_rowid_'`).get(name)
    if (hasRowid && namesake !== undefined)
      throw new Error(`the table ${name} cannot be changed while a column is named _rowid_: rename it`)

    this.hasUnsavedChanges = true
    this.checksum.watchTable(name, hasRowid)
    this.watchCount++
  }

  /** Drops all triggers of the checksum. ALTER TABLE would parse each of them again, and could not drop a column. */
  unwatchAll(): void {
    this.hasUnsavedChanges = true
    this.checksum.unwatch()
    this.forget()
  }

  private shadowsOf(virtualTable: string): Table[] {
    const candidates = shadowSuffixes.flatMap((suffix) => this.describe(`${virtualTable}_${suffix}`) ?? [])

    // SQLite also takes a user's table for a shadow, if it only has such a name.
    return candidates.filter(({ type, hasRowid }) => type === 'shadow' && hasRowid)
  }

  private describe(name: string): Table | undefined {
    const row = this.db.prepare(`SELECT name, type, wr FROM pragma_table_list(?) WHERE schema = 'main'`).get(name)
    return row && { name: String(row['name']), type: String(row['type']), hasRowid: row['wr'] === 0 }
  }

  /** Whether any definition contains this keyword, if only in a name or a comment. */
  mentions(keyword: 'DEFERRED'): boolean {
    let isMentioned = this.mentioned.get(keyword)
    if (isMentioned === undefined) {
      isMentioned = this.db.prepare(`SELECT 1 FROM sqlite_master WHERE sql LIKE '%${keyword}%'`).get() !== undefined
      this.mentioned.set(keyword, isMentioned)
    }
    return isMentioned
  }

  private namesFrom(query: string): Set<string> {
    const rows = this.db.prepare(query).all()
    return new Set(rows.map(({ name }) => foldCase(String(name))))
  }
}
