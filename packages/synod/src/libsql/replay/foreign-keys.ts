/**
 * SQLite can switch foreign keys off only outside a transaction, and checks deferred ones only at COMMIT. But a member
 * keeps many changes in one SQLite transaction. This file has the parts that make up for that.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { messageOf } from '../../core/index.ts'
import { sqliteConstants } from '../../sqlite/node-sqlite.ts'
import type { Access } from '../../sqlite/commands/statements/sql-rules.ts'

/**
 * Tells whether a COMMIT would fail because of a foreign key, without reading any of the user's tables.
 *
 * SQLite counts the deferred violations, but does not show the count. However, when a row is inserted into a parent
 * table, SQLite looks for the children that it makes valid only if that count is not zero. So the probe has a parent
 * and a child table of its own. The child's key is computed by a function, which notices whether SQLite looks.
 */
export class ViolationProbe {
  private readonly addParent: StatementSync
  private readonly removeParent: StatementSync
  private hasLooked = false

  constructor(db: DatabaseSync) {
    db.function('synod_probe', { deterministic: true, varargs: true }, () => {
      this.hasLooked = true
      return null
    })

    db.exec(`
      CREATE TEMP TABLE synod_probe_parent (id INTEGER PRIMARY KEY);
      CREATE TEMP TABLE synod_probe_child (
        unused, parent AS (synod_probe(unused)) REFERENCES synod_probe_parent DEFERRABLE INITIALLY DEFERRED);
      INSERT INTO synod_probe_child VALUES (0)`)

    this.addParent = db.prepare('INSERT INTO temp.synod_probe_parent VALUES (0)')
    this.removeParent = db.prepare('DELETE FROM temp.synod_probe_parent')
  }

  hasViolations(): boolean {
    this.hasLooked = false
    this.addParent.get()
    const { hasLooked } = this

    this.removeParent.get()
    return hasLooked
  }
}

/** Leaves parts out of one statement, while SQLite prepares it. */
export interface AccessFilter {
  /** Called for each part, in order. Returns true to skip it, or to read its column as NULL. */
  hides(access: Access): boolean
}

/**
 * Keeps the ON DELETE and ON UPDATE actions out of one DELETE or DROP TABLE, while SQLite prepares it.
 *
 * SQLite compiles an action as a statement such as `DELETE FROM child WHERE parent_id = old.id`. If the authorizer
 * makes `parent_id` read as NULL, that matches no row. An action is recognized as a write outside any trigger that
 * comes after the statement's own. By then, SQLite has asked about all columns that the statement itself reads, unless
 * it has a RETURNING clause.
 */
export class ActionFilter implements AccessFilter {
  private readonly isOrdinaryTable: (name: string) => boolean
  private hasSeenOwnWrite = false
  /** The tables that actions write to. */
  private readonly children = new Set<string>()

  constructor(isOrdinaryTable: (name: string) => boolean) {
    this.isOrdinaryTable = isOrdinaryTable
  }

  hides({ action, first: table, inside }: Access): boolean {
    const { SQLITE_READ, SQLITE_DELETE, SQLITE_UPDATE } = sqliteConstants()
    if (inside !== '' || table.startsWith('sqlite_')) return false
    if (action === SQLITE_READ) return this.children.has(table)
    if (action !== SQLITE_DELETE && action !== SQLITE_UPDATE) return false

    if (this.hasSeenOwnWrite && this.isOrdinaryTable(table)) this.children.add(table)
    this.hasSeenOwnWrite = true
    return false
  }
}

/** Whether ADD COLUMN has failed only because foreign keys are on. It has then changed nothing. */
export function isReferringDefaultError(error: unknown): boolean {
  return messageOf(error) === 'Cannot add a REFERENCES column with non-NULL default value'
}

/** Skips the check behind that error. SQLite compiles it as the statement's first query, which looks for any row. */
export class ReferringDefaultFilter implements AccessFilter {
  private queryCount = 0

  hides({ action }: Access): boolean {
    if (action !== sqliteConstants().SQLITE_SELECT) return false

    this.queryCount++
    return this.queryCount === 1
  }
}
