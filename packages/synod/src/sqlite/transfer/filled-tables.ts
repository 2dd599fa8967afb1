/**
 * Most dumps leave out the rowids of a table that has no INTEGER PRIMARY KEY. Its rows are then _renumbered_: the gaps
 * that deletions have left are closed, and the order may change. But a search index is _copied_ as it is, with the old
 * rowids, and so would find other rows. This module finds both from a script's INSERTs.
 *
 * @module
 */
import { firstTokensOf, foldCase } from '../statements/sql-tokens.ts'
import { textLiteral } from '../tables.ts'

const rowidNames = new Set(['ROWID', '_ROWID_', 'OID'])

/** The suffix of the shadow table that has the index itself: in FTS5, in FTS3 and FTS4, and in an R*Tree. */
const indexTableSuffix = /_(?:data|segdir|node)$/

export const keepRowidsAdvice = 'a dump from `sqlite3 FILE ".dump --preserve-rowids"`'

/** Records how a script fills its tables. All names are in lower case, also in the results of the queries. */
export class FilledTables {
  readonly all: Set<string> = new Set()
  private readonly withoutRowids: Set<string> = new Set()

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

  /** The owners of the filled tables that are named like the shadow table of an index. */
  get possibleIndexes(): string[] {
    return [...this.all].filter((name) => indexTableSuffix.test(name)).map((name) => name.replace(indexTableSuffix, ''))
  }

  /** An index that the script has built through INSERTs or triggers is not among them: it has the new rowids. */
  get copiedIndexesQuery(): string {
    return `SELECT lower(name) AS name FROM sqlite_master
      WHERE type = 'table' AND rootpage = 0 AND lower(name) IN (${listOf(this.possibleIndexes)})`
  }

  /**
   * No column stands for the rowid if a table has no primary key, or if that key's index refers to the rowid, which has
   * the `cid` -1. Nothing refers to the rowids of SQLite's own tables, or of the shadow table `_segdir`.
   */
  get renumberedTablesQuery(): string {
    return `SELECT lower(owner.name) AS name FROM sqlite_master AS owner
      WHERE owner.type = 'table' AND owner.rootpage > 0 AND lower(owner.name) IN (${listOf([...this.withoutRowids])})
        AND owner.name NOT GLOB 'sqlite_*' AND owner.name NOT GLOB '*_segdir'
        AND (NOT EXISTS (SELECT 1 FROM pragma_table_info(owner.name) WHERE pk > 0)
          OR EXISTS (SELECT 1 FROM pragma_index_list(owner.name) AS list, pragma_index_xinfo(list.name) AS part
            WHERE list.origin = 'pk' AND part.cid = -1))`
  }
}

function listOf(names: readonly string[]): string {
  return names.map((name) => textLiteral(name)).join(', ')
}
