import type { DatabaseSync } from 'node:sqlite'
import { assert, type Logger, type SnapshotSink, type SnapshotSource } from '../../core/index.ts'
import { standaloneRules, StorageFailure } from '../../machine/index.ts'
import type { DigestSource, Draft, ExtraSums, ExtraSumsKeeper, RulesInForce } from '../../machine/index.ts'
import type { StorageFiles, StorageOptions, StorageProgress } from '../../machine/index.ts'
import type { QueryRequest, QueryResult, SqlAccess } from '../../replicate/admin/sql-access.ts'
import type { BaseConnection } from './base-connection.ts'
import { emptyBookmark, readBookmark, writeBookmark } from './bookmark.ts'
import { readRecords, replaceRecords, writeRecords } from './records.ts'
import { compactedSnapshot } from '../files/compacted-copy.ts'
import { ConnectionDraft } from './draft.ts'
import { FileMedium } from './files/file-medium.ts'
import type { Medium } from '../medium.ts'
import { MemoryMedium } from './memory-medium.ts'
import { checkNotEdited, fingerprintOf } from './migrations.ts'
import { failureOf, orFail } from '../node-sqlite.ts'
import { queryInChildProcess } from '../operator/query.ts'
import { RunningSum } from './checksums/running-sum.ts'

/** Creates the connection to a medium's current database. */
type OpenConnection<Connection> = (medium: Medium, rules: RulesInForce) => Connection

/**
 * One member's storage in a SQLite database. It saves, copies and checksums the state, while its subclasses,
 * `SqliteStorage` and `ReplayStorage`, read and change it. It ties together three parts:
 *
 * - The `Medium` holds the database, in a file or in memory.
 * - The connection runs the user's SQL, and keeps the checksums that members compare to detect divergence.
 * - The _bookmark_ is Synod's own row in the database, with the log index and the checksums as of the last save.
 *
 * A subclass begins a _tentative_ change, which the caller then ends with `commit` or `rollback`. Committed
 * changes collect in one open SQLite transaction, until `save` writes them to the file.
 *
 * Members compare these checksums, all unsigned 32-bit integers. Early releases maintain only the first. If such a
 * release has written the database, the others are unknown (null).
 *
 * - The main checksum, `sum`, covers the user's rows. Its hash has flaws, but must stay as early releases compute it.
 * - The `correction` cancels one flaw, by which `sum` can differ between Node.js versions.
 * - The _running sum_ covers the data that `sum` misses, such as virtual tables.
 * - The _migration sum_ covers the rows that the latest change of version has written.
 *
 * The last two together are the _extra sums_.
 */
export abstract class BaseStorage<Connection extends BaseConnection> implements ExtraSumsKeeper, SqlAccess {
  protected abstract readonly oldestVersion: number
  /** The operations on the database's file. Undefined in a simulation, whose database is in memory. */
  readonly files: StorageFiles | undefined
  protected readonly migrations: readonly string[]
  /**
   * A hash of each migration's text, which is stored in the database to detect later edits. For a migration that has
   * already run, this keeps the stored hash, even if the text has since changed between CRLF and LF line ends. This
   * release accepts either hash, but an earlier one would refuse the database if the stored hash changed.
   */
  protected fingerprints: readonly number[] = []
  /**
   * `rules.cluster` says which of Synod's newer behaviors the cluster has enabled. `rules.command` has the flags that
   * the log records with the running command. Both are the same on all members while that command runs.
   */
  protected readonly rules: RulesInForce
  private readonly medium: Medium
  /** The connection, in which a draft may be open. Anything that reads or changes data uses `connection` instead. */
  private sharedConnection: Connection
  private draft: ConnectionDraft | undefined
  /** The number of migrations that the database has had. It is 0 until the cluster has chosen its first version. */
  protected version = 0
  /** The migration sum, or null if it is unknown. */
  protected migrationSum: number | null = 0
  // `version` and `migrationSum` before the tentative change, for a rollback.
  private versionBefore = 0
  private migrationSumBefore: number | null = 0
  private runningSum = new RunningSum(0)
  /** The time of the last applied command. A read in a simulation has no other clock. */
  protected lastTime = 0
  protected isClosed = false
  private readonly openConnection: OpenConnection<Connection>

  constructor(
    migrations: readonly string[],
    { directory, rules = standaloneRules, log }: StorageOptions,
    openConnection: OpenConnection<Connection>,
  ) {
    this.rules = rules
    this.migrations = migrations
    this.openConnection = openConnection

    const file = directory === undefined ? undefined : openFile(directory, log)
    this.medium = file ?? new MemoryMedium()
    try {
      this.sharedConnection = this.connect()
    } catch (error) {
      this.medium.close()
      throw error
    }
    this.files = file && this.filesOf(file)
  }

  /** Brings the database of a new cluster, which has had no commands yet, to the schema of this version. */
  abstract reset(version: number): void

  /** The only way to the data. Unless the caller is working in the draft, this discards it, so that it stays unseen. */
  protected get connection(): Connection {
    if (this.draft?.isEntered === false) this.draft.discard()
    return this.sharedConnection
  }

  // Opening and saving

  /** Connects to the medium's current database, and continues from its bookmark. */
  private connect(): Connection {
    const { db } = this.medium
    // `orFail` turns any error into a `StorageFailure`, which stops the member instead of rejecting a command.
    const bookmark = orFail(() => readBookmark(db)) ?? emptyBookmark
    checkNotEdited(this.migrations, bookmark.migrations)

    const connection = orFail(() => this.openConnection(this.medium, this.rules))
    connection.checksum.sum = bookmark.sum
    connection.checksum.correction = bookmark.correction
    this.migrationSum = bookmark.migrationSum
    this.runningSum = new RunningSum(bookmark.runningSum)
    this.version = bookmark.migrations.length
    this.fingerprints = this.migrations.map((sql, at) => bookmark.migrations[at] ?? fingerprintOf(sql))
    return connection
  }

  private filesOf(file: FileMedium): StorageFiles {
    return {
      saved: () =>
        orFail(() => {
          const bookmark = readBookmark(file.db)
          return bookmark && { index: bookmark.index, records: readRecords(file.db) }
        }),
      save: (index, changes) => this.save(index, changes),
      isBusy: () => file.isBusy,
      whenReady: (wake) => file.whenReady(wake),
      verify: () => {
        this.sharedConnection.check()
        orFail(() => file.verify())
        this.reconnectIfReopened()
      },
      sync: (done) => file.sync(done),
    }
  }

  /**
   * Commits the SQLite transaction, together with a bookmark for this log index, and the changed _records_. Those are
   * Synod's own state, such as sessions and timers, as texts by key. A change to undefined deletes a record.
   */
  private save(index: number, changes: ReadonlyMap<string, string | undefined>): void {
    const { connection } = this
    const { sum, correction } = connection.checksum
    const bookmark = { index, sum, correction, migrations: this.fingerprints.slice(0, this.version) }

    connection.commit((db) => {
      writeBookmark(db, { ...bookmark, migrationSum: this.migrationSum, runningSum: this.readRunningSum() })
      writeRecords(db, changes)
      this.medium.commit()
    })
    this.reconnectIfReopened()
  }

  /** Reconnects if the medium has opened its database again. */
  private reconnectIfReopened(): void {
    if (this.sharedConnection.db !== this.medium.db) this.sharedConnection = this.connect()
  }

  async querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
    const { medium } = this
    assert(medium instanceof FileMedium, 'a simulated member has no administrator')

    const { db } = medium
    const result = await queryInChildProcess(medium.path, request, signal)

    // The query may have opened the old database together with the WAL of the new one.
    if (medium.db !== db) throw new Error("the member's database was replaced during the query: try again")
    return result
  }

  // Changes

  protected openDraft(): Draft {
    assert(this.version > 0, 'the cluster has chosen its first version')
    this.draft = new ConnectionDraft(this.connection, (time) => {
      this.lastTime = time
    })
    return this.draft
  }

  /** Notes the time of a change, unless that is only a draft. */
  protected noteTime(now: number): void {
    if (this.draft?.isEntered !== true) this.lastTime = now
  }

  /** Begins a tentative change. If the database is still empty, it first gets the oldest schema. */
  protected begin(): void {
    if (this.version === 0) this.reset(this.oldestVersion)
    this.versionBefore = this.version
    this.migrationSumBefore = this.migrationSum
    this.connection.begin()
  }

  /** Keeps the tentative change. Returns whether the state may have changed, which is always assumed here. */
  commit(): boolean {
    this.connection.keep()
    return true
  }

  rollback(): void {
    this.connection.undo()
    this.version = this.versionBefore
    this.migrationSum = this.migrationSumBefore
  }

  // Checksums

  /** The checksums are kept up to date with each change, so a digest reads no data. */
  digest(): DigestSource {
    const { sum, correction } = this.connection.checksum
    // `content` is the checksum that is equal for equal data, so it needs the correction. That is known only if the
    // running sum is.
    const correctedSum = this.lacksRunningSum ? null : (sum + correction) >>> 0
    const bytesRead = 0
    const digest = { sum, length: bytesRead, content: correctedSum }
    return { step: () => digest }
  }

  extraSums(): ExtraSums {
    return [this.migrationSum, this.readRunningSum()]
  }

  /** The connection adds up only its own changes (its _part_). `RunningSum` adds the sum from before it was opened. */
  private readRunningSum(): number | null {
    return this.runningSum.read(this.connection.runningSumPart())
  }

  get lacksRunningSum(): boolean {
    return this.runningSum.isUnknown
  }

  /** Restarts the running sum from 0. All members do this at the same point in the log. */
  resetRunningSum(): void {
    // The medium may reopen the database whenever no transaction is open, and `connect` would then load the old sum
    // from the bookmark. This empty change opens a transaction, which stays open until the next save.
    this.connection.begin()
    this.connection.keep()

    this.runningSum.reset(this.connection.runningSumPart())
    this.connection.checksum.correction = 0
  }

  // Snapshots

  snapshot(): SnapshotSource {
    // A database in a file was saved just before this call. One in memory is committed here, without a log index.
    const noIndex = 0
    if (this.files === undefined) this.save(noIndex, new Map())

    assert(!this.medium.db.isTransaction, 'a snapshot contains all applied commands')
    return orFail(() => this.medium.snapshot())
  }

  /** A snapshot without the database's deleted data, for a backup. `scratch` is a directory for temporary files. */
  compactedSnapshot(scratch: string): SnapshotSource {
    return compactedSnapshot(this.snapshot(), scratch)
  }

  /** Returns a sink that receives a snapshot, which then replaces the database. */
  install(_version: number, progress: StorageProgress): SnapshotSink {
    const sink = orFail(() => this.medium.install((db) => this.adoptReceivedDatabase(db, progress)))
    return {
      ...sink,
      finish: () => {
        this.draft?.discard()
        sink.finish()
        this.reconnectIfReopened()
      },
    }
  }

  /**
   * Checks a database that was received as a snapshot, and writes this member's log index and records into it. The
   * index that it came with may be that of another cluster, if the snapshot is a backup.
   */
  private *adoptReceivedDatabase(db: DatabaseSync, { index, records }: StorageProgress): Generator<void> {
    orFail(() => {
      const bookmark = readBookmark(db)
      checkNotEdited(this.migrations, bookmark?.migrations ?? [])
      writeBookmark(db, { ...emptyBookmark, ...bookmark, index })
    })
    yield* replaceRecords(db, records)
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    // Closing the database undoes the draft.
    if (this.draft !== undefined) this.draft.isOpen = false
    this.medium.close()
  }
}

function openFile(directory: string, log: Logger | undefined): FileMedium {
  try {
    return new FileMedium(directory, log)
  } catch (error) {
    const { message, code } = failureOf(error)
    const remedy = code === 'corrupt' ? '. Repair this member with `repairFromPeers`, or restore a backup' : ''
    throw new StorageFailure(`state.sqlite in ${directory}: ${message}${remedy}`, { code, cause: error })
  }
}
