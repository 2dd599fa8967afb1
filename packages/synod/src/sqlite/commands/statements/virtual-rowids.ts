import { identifier, type Table } from '../../tables.ts'

/** Runs one of Synod's own queries, and returns whether it has a row. */
type HasRow = (sql: string) => boolean

/**
 * A virtual table, such as a full-text index or an R*Tree, keeps its data in ordinary _shadow_ tables, which are named
 * after it: `notes_content` for `notes`. The virtual table's rowids are those of the shadow tables with these suffixes.
 */
const suffixes = ['content', 'docsize', 'rowid']

/**
 * Once a table has the largest 64-bit integer as a rowid, SQLite picks further rowids at random, and members would
 * diverge. So that rowid must be refused. An ordinary table does so in a trigger, but a virtual table cannot have one.
 * Instead, this class notes which virtual tables a statement writes to, and searches them after the statement has run.
 */
export class VirtualRowids {
  private readonly hasRow: HasRow
  /** For each virtual table, by its name in lower case, the queries that search its shadows for the largest rowid. */
  private readonly searches = new Map<string, string[]>()
  /** The virtual tables that the statement being prepared inserts into or updates, directly or through triggers. */
  private readonly writtenByCurrent = new Set<string>()
  /** The virtual tables that each prepared statement writes to. A statement without any has no entry. */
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

      const owner = name.slice(0, -`_${suffix}`.length).toLowerCase()
      const search = `SELECT 1 FROM main.${identifier(name)} WHERE _rowid_ = 9223372036854775807`
      this.searches.set(owner, [...(this.searches.get(owner) ?? []), search])
    }
  }

  /** Calls `prepare`, and remembers for the resulting statement the tables that `noteWrite` reports meanwhile. */
  track<Statement extends object>(prepare: () => Statement): Statement {
    this.writtenByCurrent.clear()
    const statement = prepare()

    if (this.writtenByCurrent.size > 0) this.writtenBy.set(statement, new Set(this.writtenByCurrent))
    return statement
  }

  /**
   * Called while SQLite prepares a statement, for each table that it inserts into or updates. The name is in lower
   * case.
   */
  noteWrite(table: string): void {
    if (this.searches.has(table)) this.writtenByCurrent.add(table)
  }

  /** Called after a statement has run or failed. Returns a reason to reject the change, if it has used that rowid. */
  refusalAfter(statement: object): string | undefined {
    const tables = this.writtenBy.get(statement)
    if (tables === undefined) return undefined

    const isReached = [...tables].some((table) => this.searches.get(table)?.some(this.hasRow) === true)
    // The message becomes part of the replicated state, so it must be the same on all members. That is why it names no
    // table: SQLite versions may report the tables in different orders.
    return isReached ? 'the largest 64-bit integer is not allowed as a rowid' : undefined
  }
}
