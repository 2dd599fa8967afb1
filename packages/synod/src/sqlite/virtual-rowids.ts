import { identifier, type Table } from './tables.ts'

/** Runs one of Synod's own queries, and returns whether it has a row. */
type HasRow = (sql: string) => boolean

/**
 * A virtual table, such as a full-text index or an R*Tree, keeps its data in ordinary _shadow_ tables, named after it
 * with a suffix. These are the suffixes of those in which SQLite picks its next rowid.
 */
const suffixes = ['content', 'docsize', 'rowid']

/**
 * Once a table has the largest 64-bit integer as a rowid, SQLite picks further rowids at random, and members would
 * diverge. An ordinary table refuses that rowid in a trigger. A virtual table cannot have one, so `Connection` uses
 * this class to search it after each statement that may have given it a row.
 */
export class VirtualRowids {
  private readonly hasRow: HasRow
  /** The queries that search each virtual table, by its name in lower case. */
  private readonly searches = new Map<string, string[]>()
  /** The virtual tables that the statement being prepared inserts into or updates, also through triggers. */
  private readonly written = new Set<string>()
  /** The same for each prepared statement that has any. */
  private readonly writtenBy = new WeakMap<object, ReadonlySet<string>>()

  constructor(hasRow: HasRow) {
    this.hasRow = hasRow
  }

  /** Finds the shadow tables to search. Statements that were prepared for another schema must be prepared again. */
  setSchema(tables: readonly Table[]): void {
    this.searches.clear()

    for (const { name, type } of tables) {
      const suffix = suffixes.find((candidate) => name.toLowerCase().endsWith(`_${candidate}`))
      if (type !== 'shadow' || suffix === undefined) continue

      const owner = name.slice(0, -suffix.length - 1).toLowerCase()
      const search = `SELECT 1 FROM main.${identifier(name)} WHERE _rowid_ = 9223372036854775807`
      this.searches.set(owner, [...(this.searches.get(owner) ?? []), search])
    }
  }

  /** Prepares a statement, and remembers the tables that `noteWrite` reports meanwhile. */
  track<Statement extends object>(prepare: () => Statement): Statement {
    this.written.clear()
    const statement = prepare()

    if (this.written.size > 0) this.writtenBy.set(statement, new Set(this.written))
    return statement
  }

  /** Called while SQLite prepares a statement, for each table that it inserts into or updates. The name is in lower case. */
  noteWrite(table: string): void {
    if (this.searches.has(table)) this.written.add(table)
  }

  /** Returns why the change must be rejected, now that this statement has run or failed, or undefined if it need not be. */
  refusalAfter(statement: object): string | undefined {
    const tables = this.writtenBy.get(statement)
    if (tables === undefined) return undefined

    // The message is stored, so it names no table: SQLite versions may report them in different orders.
    const isReached = [...tables].some((table) => this.searches.get(table)?.some(this.hasRow) === true)
    return isReached ? 'the largest 64-bit integer is not allowed as a rowid' : undefined
  }
}
