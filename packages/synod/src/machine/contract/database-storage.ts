import type { SnapshotSource } from '../../core/index.ts'

/** What the storage of a `sqlite` machine offers to the rest of Synod, beyond the public `Storage` interface. */
export interface DatabaseStorage {
  /**
   * Like `Storage.snapshot`, but without the deleted data that remains in a database file. It leaves temporary files in
   * the directory `scratch`, and makes progress only while the event loop runs.
   */
  compactedSnapshot(scratch: string): SnapshotSource

  /**
   * Returns the reason why the migrations to this version must not be proposed, if they would make members diverge, or
   * store predictable random values. A switch that is already in the log runs them all the same.
   *
   * `emptyAt` is the cluster's version if it has had no command yet, and otherwise undefined.
   */
  refusalOfMigrations(version: number, emptyAt?: number): string | undefined

  /**
   * Whether a migration has different line endings (CRLF or LF) in this code than it had when it ran. SQLite stores the
   * text of a schema, so a new member that replayed the migration would end up with a different database.
   */
  readonly hasOtherLineEnds: boolean

  /** While this is true, a switch to another version waits in the log. */
  readonly delaysMigration?: boolean

  /** Whether the database needs a transaction for its own sake, as to return unused space. */
  readonly needsUpkeep?: boolean

  /** Whether a migration has yet to take effect, with the next save. The machine saves at the end of its log entry. */
  readonly awaitsSaveAfterMigration?: boolean
}

/** Returns the storage as a `DatabaseStorage` if it belongs to a `sqlite` machine, and otherwise undefined. */
export function databaseStorageOf(storage: object): DatabaseStorage | undefined {
  return 'compactedSnapshot' in storage ? (storage as DatabaseStorage) : undefined
}

/** Asks any storage that can refuse a migration, which includes the simulator's wrapper of a `DatabaseStorage`. */
export function refusalOfMigrationsIn(storage: object, version: number, emptyAt?: number): string | undefined {
  const database: Partial<DatabaseStorage> = storage
  return database.refusalOfMigrations?.(version, emptyAt)
}

/** Like `refusalOfMigrationsIn`, this asks the simulator's wrapper too. */
export function needsUpkeep(storage: object): boolean {
  const database: Partial<DatabaseStorage> = storage
  return database.needsUpkeep === true
}
