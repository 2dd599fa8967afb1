import type { CommandContext } from '../../machine/index.ts'
import type { Database } from '../database.ts'
import { previewOf } from './migrations.ts'
import { allColumnsOf, pendingColumns, type Column, type PendingColumns } from './pending-columns.ts'

// The versions of a `sqlite` machine that a member can run, and the columns that each one lacks during a rollout.

/** One version of the user's machine. Its number is the number of migrations that its schema has had. */
export interface Definition {
  readonly version: number
  /**
   * Set if `apply` was written for a later version than `version`. That happens during a rolling deployment with the
   * option `rollout`, where the new code runs on the old schema until the cluster migrates.
   */
  readonly writtenFor?: number
  readonly apply: (db: Database, command: unknown, context: CommandContext<unknown>) => unknown
}

/**
 * For each version that runs a later version's code, returns the columns that its tables still lack, with their
 * defaults. For example, if migration 3 adds `users.email` and its code runs on version 2, that column is pending in 2.
 */
export function pendingByVersion(
  migrations: readonly string[],
  definitions: readonly Definition[],
): Map<number, PendingColumns> {
  const columnsAt = (version: number): Column[] => {
    // `previewOf` returns an empty database in memory, with the schema of that version.
    const { db } = previewOf(migrations.slice(0, version), version)
    const columns = allColumnsOf(db)
    db.close()
    return columns
  }

  const pending = new Map<number, PendingColumns>()
  for (const { version, writtenFor } of definitions)
    if (writtenFor !== undefined) pending.set(version, pendingColumns(columnsAt(version), columnsAt(writtenFor)))
  return pending
}
