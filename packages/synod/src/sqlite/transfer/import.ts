import { existsSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../core/index.ts'
import { MachineSnapshot, type Head } from '../../machine/index.ts'
import { writeBackup } from '../../replicate/backup/backup-file.ts'
import { emptyBookmark, writeBookmark } from '../bookmark.ts'
import { compactedFile } from '../compacted-copy.ts'
import { checkForeignKeys } from '../foreign-keys.ts'
import { fingerprintOf } from '../migrations.ts'
import { withDatabase } from '../node-sqlite.ts'
import { identifier, tablesOf } from '../tables.ts'
import { checkSchema } from './schema-check.ts'

/** Options for `backupFromDatabase`. */
export interface DatabaseBackupOptions {
  /** The path of a SQLite file. It is only read, together with its WAL. */
  readonly database: string
  /** The result of `sqlite` that the cluster will run. */
  readonly machine: { readonly migrations: readonly string[] }
  /**
   * How many of the machine's migrations the file has had. The cluster runs the others when it starts. Default: the number
   * of rows in `__drizzle_migrations`, or all migrations if there is no such table.
   */
  readonly applied?: number
}

/**
 * Converts an existing SQLite file to a backup, from which `restoreFromBackup` creates a cluster. It blocks the event loop.
 * Throws if the file is damaged, violates a foreign key, or does not have the schema that its migrations create.
 */
export async function backupFromDatabase(options: DatabaseBackupOptions, file: string): Promise<void> {
  const { database } = options
  await writeBackup(file, async (scratch) => {
    const copy = join(scratch, 'copy.sqlite')
    try {
      if (!existsSync(database)) throw new Error('the file does not exist')
      if (existsSync(file) && realpathSync(file) === realpathSync(database))
        throw new Error('the backup would replace it. Choose another path')

      withDatabase(database, (db) => db.prepare('VACUUM INTO ?').run(copy), { readOnly: true })
      const version = withDatabase(copy, (db) => adopt(db, options))
      return new MachineSnapshot(headAt(version), compactedFile(copy))
    } catch (cause) {
      throw new Error(`cannot import ${database}: ${messageOf(cause)}`, { cause })
    }
  })
}

/** Checks the copy, and adds Synod's tables. Returns its version, which is the number of migrations that it has had. */
function adopt(db: DatabaseSync, { machine, applied }: DatabaseBackupOptions): number {
  const { length } = machine.migrations
  if (hasTable(db, 'synod_state')) throw new Error('it belongs to a member: use `backup` or `backupFromDirectory`')

  const recorded = hasTable(db, '__drizzle_migrations')
    ? valueOf(db, 'SELECT count(*) FROM __drizzle_migrations')
    : undefined
  const version = applied ?? Number(recorded ?? length)
  if (!Number.isInteger(version) || version < 1 || version > length) {
    const source = applied === undefined ? '__drizzle_migrations lists' : '`applied` specifies'
    throw new RangeError(
      `${source} ${version} migrations, but the machine has ${length}: set \`applied\` between 1 and ${length}`,
    )
  }

  const migrations = machine.migrations.slice(0, version)
  // Drizzle's list of migrations would be out of date after the next one.
  db.exec('PRAGMA synchronous = OFF; DROP TABLE IF EXISTS __drizzle_migrations')
  checkSchema(db, migrations)
  checkData(db)

  // The bookmark is Synod's own record in the database. It names the migrations that have run.
  writeBookmark(db, { ...emptyBookmark, migrations: migrations.map(fingerprintOf) })
  return version
}

function checkData(db: DatabaseSync): void {
  if (valueOf(db, 'PRAGMA encoding') !== 'UTF-8')
    throw new Error('its encoding is not UTF-8: convert it with `sqlite3 OLD .dump | sqlite3 NEW`')

  const problem = valueOf(db, 'PRAGMA integrity_check(1)')
  if (problem !== 'ok') throw new Error(`it fails the integrity check: ${String(problem)}`)

  checkForeignKeys(db)

  for (const { name, type, hasRowid } of tablesOf(db)) {
    if (type === 'virtual' || !hasRowid) continue
    if (valueOf(db, `SELECT 1 FROM ${identifier(name)} WHERE _rowid_ = 9223372036854775807`) !== undefined)
      throw new Error(`${name} has the largest 64-bit integer as a rowid, after which SQLite picks rowids at random`)
  }
}

function hasTable(db: DatabaseSync, name: string): boolean {
  return db.prepare('SELECT 1 FROM sqlite_master WHERE name = ?').get(name) !== undefined
}

/** Returns the first column of the first row. */
function valueOf(db: DatabaseSync, sql: string): unknown {
  return Object.values(db.prepare(sql).get() ?? {})[0]
}

/**
 * Returns Synod's own state for the backup, with no sessions or effects. The import counts as one command, because a
 * cluster that has applied no command assumes that its state is empty.
 */
function headAt(version: number): Head {
  const empty = { lastSession: 0, sessions: [], lastEffect: 0, effects: [], clock: 0 }
  return { ...empty, commands: 1, digests: { next: 2, reports: [] }, version, kind: 'sqlite', level: 1 }
}
