import type { DatabaseSync } from 'node:sqlite'
import { assert, present, type Logger, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import { checkSynchronous, checkValue, standaloneRules, StorageFailure } from '../machine/index.ts'
import type { CommandContext, DigestSource, Storage, StorageFiles, StorageProgress } from '../machine/index.ts'
import type { DatabaseStorage, ExtraSums, ExtraSumsKeeper, RulesInForce, StorageOptions } from '../machine/index.ts'
import type { Draft, RecordingStorage, WriteRecorder, Writes } from '../machine/index.ts'
import { emptyBookmark, readBookmark, writeBookmark } from './bookmark.ts'
import { readRecords, replaceRecords, writeRecords } from './records.ts'
import { compactedSnapshot } from './files/compacted-copy.ts'
import { Connection } from './connection.ts'
import type { Database, ReadonlyDatabase } from './database.ts'
import { ConnectionDraft } from './draft.ts'
import { pendingByVersion, type Definition } from './definitions.ts'
import { databaseOn, type Runner } from './statements/prepare.ts'
import { refusalAmongDialects } from './statements/dialect.ts'
import { FileMedium } from './files/file-medium.ts'
import type { Inputs } from './statements/functions.ts'
import type { Medium } from './medium.ts'
import { MemoryMedium } from './memory-medium.ts'
import { checkNotEdited, fingerprintOf, initialInputs, previewOf, runMigrations } from './migrations.ts'
import { failureOf, orFail } from './node-sqlite.ts'
import { checkWritesUsed, forgetWritesOnError, ormChecksOf, runningCommand, type OrmChecks } from './orm-checks.ts'
import { pendingColumnsOf } from './pending-columns.ts'
import { CountedInputs, Recording, replay, type Boundary } from './recording.ts'
import { totalOf } from './checksums/change-checksum.ts'
import { RunningSum } from './checksums/running-sum.ts'

/**
 * One member's storage for a `sqlite` machine. It applies commands and migrations, and saves, copies and checksums the
 * state. It ties together three parts:
 *
 * - The `Medium` holds the database, in a file or in memory.
 * - The `Connection` runs the user's SQL, and keeps the checksums that members compare to detect divergence.
 * - The _bookmark_ is Synod's own row in the database, with the log index and the checksums as of the last save.
 *
 * `apply` and `migrate` make a _tentative_ change, which the caller then ends with `commit` or `rollback`. Committed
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
export class SqliteStorage<Command, Result, Effect>
  implements Storage<ReadonlyDatabase, Command, Result, Effect>, ExtraSumsKeeper, DatabaseStorage, RecordingStorage
{
  /** The database as reads see it. */
  readonly state: ReadonlyDatabase
  /** The operations on the database's file. Undefined in a simulation, whose database is in memory. */
  readonly files: StorageFiles | undefined
  /**
   * With `execution: 'leader'`, the leader records a command's statements through this, and all members replay them.
   */
  readonly writeRecorder: WriteRecorder = {
    openDraft: () => this.openDraft(),
    record: (command, context, writes) => this.record(command, context, writes),
    replay: (writes, inputs) => this.replay(writes, inputs),
    rowSum: () => totalOf(this.connection.checksum),
  }
  private readonly migrations: readonly string[]
  /**
   * A hash of each migration's text, which is stored in the database to detect later edits. For a migration that has
   * already run, this keeps the stored hash, even if the text has since changed between CRLF and LF line ends. This
   * release accepts either hash, but an earlier one would refuse the database if the stored hash changed.
   */
  private fingerprints: readonly number[] = []
  /** The user's code for each supported version, oldest first. Version n has the schema of the first n migrations. */
  private readonly definitions: readonly Definition[]
  /**
   * `rules.cluster` says which of Synod's newer behaviors the cluster has enabled. `rules.command` has the flags that
   * the log records with the running command. Both are the same on all members while that command runs.
   */
  private readonly rules: RulesInForce
  private readonly medium: Medium
  /** The database as commands see it. */
  private readonly writer: Database
  /** An empty database with the oldest schema. It serves reads until the cluster has chosen its first version. */
  private readonly preview: Connection
  /** The connection, in which a draft may be open. Anything that reads or changes data uses `connection` instead. */
  private sharedConnection: Connection
  private draft: ConnectionDraft | undefined
  /** The number of migrations that the database has had. It is 0 until the cluster has chosen its first version. */
  private version = 0
  /** The migration sum, or null if it is unknown. */
  private migrationSum: number | null = 0
  // `version` and `migrationSum` before the tentative change, for a rollback.
  private versionBefore = 0
  private migrationSumBefore: number | null = 0
  private runningSum = new RunningSum(0)
  /** The time and the random numbers of the running command. Undefined between commands. */
  private inputs: Inputs | undefined
  /** Collects the running command's statements, while the leader records them for `writeRecorder`. */
  private recording: Recording | undefined
  /**
   * Why one of the running command's statements was refused, if one was. The whole command is then rejected, even if
   * `apply` catches the error.
   *
   * That keeps members with an earlier release, which does not refuse the statement, in agreement with this one. They
   * learn of a rejection from the log. But if `apply` caught the error and carried on, they could not know that, and
   * would compute a different result.
   */
  private refusal: string | undefined
  /** The writes of Drizzle and Kysely that the running command has built but not used yet. */
  private readonly unusedWrites = new Map<object, string>()
  private readonly commandChecks: OrmChecks = {
    isEnabled: () => this.rules.cluster.ormChecks || this.isRun,
    unusedWrites: this.unusedWrites,
  }
  /** The running command's nested transactions that are open, or whose beginning or end has thrown. */
  private unfinishedTransactions = 0
  /** The time of the last applied command. A read in a simulation has no other clock. */
  private lastTime = 0
  private isClosed = false

  constructor(
    migrations: readonly string[],
    definitions: readonly Definition[],
    { directory, rules = standaloneRules, log }: StorageOptions,
  ) {
    this.rules = rules
    this.migrations = migrations
    this.definitions = definitions

    const pendingColumns = pendingByVersion(migrations, definitions)
    this.preview = previewOf(migrations, this.oldestVersion)

    const file = directory === undefined ? undefined : openFile(directory, log)
    this.medium = file ?? new MemoryMedium()
    try {
      this.sharedConnection = this.connect()
    } catch (error) {
      this.close()
      throw error
    }
    this.files = file && this.filesOf(file)

    this.state = this.createReader()
    this.writer = this.createWriter()

    // An ORM's adapter looks up here which columns the running code expects, but the current schema still lacks.
    for (const db of [this.state, this.writer]) pendingColumnsOf.set(db, () => pendingColumns.get(this.schemaVersion))

    ormChecksOf.set(this.writer, this.commandChecks)
    ormChecksOf.set(this.state, { isEnabled: () => true })
  }

  /** The only way to the data. Unless the caller is working in the draft, this discards it, so that it stays unseen. */
  private get connection(): Connection {
    if (this.draft?.isEntered === false) this.draft.discard()
    return this.sharedConnection
  }

  private get oldestVersion(): number {
    return present(this.definitions[0], 'a machine has a version').version
  }

  /** The version whose schema the user's code sees. */
  private get schemaVersion(): number {
    return this.version === 0 ? this.oldestVersion : this.version
  }

  /**
   * Whether the running command is being recorded or replayed. Only the leader runs the code of such a command, so a
   * new behavior need not wait for the cluster's rule.
   */
  private get isRun(): boolean {
    return this.recording !== undefined || this.inputs instanceof CountedInputs
  }

  // The two databases that the user's code gets

  private createReader(): ReadonlyDatabase {
    // A read may use the real clock and real random numbers. A simulation must be repeatable, so there it gets neither.
    // Instead it gets the last command's time, and numbers from the fixed seed 0. `isLocal` allows the local time zone.
    const { random } = initialInputs(0)
    const simulatedInputs = (): Inputs => ({ now: this.lastTime, random, isLocal: true })
    const inputsOfRead = this.files === undefined ? simulatedInputs : realInputs

    // `databaseOn` passes each of the user's statements to this callback. `use` takes SQLite's prepared statement, and
    // performs the user's call on it, such as `get` or `all`.
    const { prepare } = databaseOn((sql, use) => {
      if (this.isClosed) throw new Error('the database is closed, because its member has stopped')

      const connection = this.version === 0 ? this.preview : this.connection
      return connection.query('read', inputsOfRead(), sql, use)
    })

    // Inside the getter below, `this` would be the returned object.
    const version = (): number => this.schemaVersion
    return {
      prepare,
      get version() {
        return version()
      },
    }
  }

  private createWriter(): Database {
    const { prepare } = databaseOn(this.runStatement, () => this.rules.cluster.emptyBlobs || this.isRun)
    const version = (): number => this.schemaVersion

    return {
      prepare,
      transaction: (work) => this.transaction(work),
      get version() {
        return version()
      },
    }
  }

  /** Runs or prepares a statement of a command. */
  private readonly runStatement: Runner = (sql, use, bound) => {
    const { connection, recording } = this
    const inputs = this.runningInputs()
    // `bound` has the values of the statement's parameters. Without it, the statement is only being prepared.
    if (bound === undefined) return connection.query('apply', inputs, sql, use)

    // While members have SQLite versions that behave differently, SQL that depends on the difference is refused.
    if (this.rules.command.isAmongDialects)
      this.refusal ??= refusalAmongDialects(sql, bound.parameters, connection.floatColumns)
    this.checkNotRefused()

    try {
      if (recording === undefined) return connection.write(inputs, sql, use, bound.bytes)
      return recording.statement(sql, bound, () => connection.write(inputs, sql, use, bound.bytes))
    } finally {
      // If a virtual table has reached the largest rowid, SQLite picks rowids at random. The statement's result or
      // error may then differ between members, so the refusal replaces both.
      this.refusal = connection.refusalAfter(sql)
      this.checkNotRefused()
    }
  }

  private runningInputs(): Inputs {
    if (this.inputs === undefined) throw new Error('the database that `apply` receives works only until it returns')
    return this.inputs
  }

  private checkNotRefused(): void {
    if (this.refusal !== undefined) throw new Error(this.refusal)
  }

  /** Throws if the command has caught a stack overflow that may have left a step half done. */
  private checkNotInterrupted(): void {
    const unfinishedStatements = this.recording?.unfinishedStatements ?? 0
    if (unfinishedStatements === 0 && this.unfinishedTransactions === 0) return

    // The size limit can interrupt a nested transaction too, and has a better message.
    this.recording?.checkSize()
    throw new RangeError(
      'the stack overflowed inside a statement or a nested transaction, so the command cannot continue: limit the ' +
        'depth of its recursion',
    )
  }

  /** Implements `Database.transaction`: a part of a command that is undone by itself if `work` throws. */
  private transaction<Value>(work: () => Value): Value {
    // This throws if the command has already returned.
    this.runningInputs()
    this.unfinishedTransactions++
    this.crossBoundary('begin')

    let end: Boundary = 'undo'
    try {
      const result = forgetWritesOnError(this.unusedWrites, work)
      checkSynchronous(result, 'transaction')
      end = 'keep'
      return result
    } finally {
      this.crossBoundary(end)
      this.unfinishedTransactions--
    }
  }

  /** Begins or ends a nested transaction, and notes that in the recording, if there is one. */
  private readonly crossBoundary = (boundary: Boundary): void => {
    this.connection.nested(boundary)
    this.recording?.boundary(boundary)
  }

  // Opening and saving

  /** Connects to the medium's current database, and continues from its bookmark. */
  private connect(): Connection {
    const { db } = this.medium
    // `orFail` turns any error into a `StorageFailure`, which stops the member instead of rejecting a command.
    const bookmark = orFail(() => readBookmark(db)) ?? emptyBookmark
    checkNotEdited(this.migrations, bookmark.migrations)

    const connection = orFail(() => new Connection(db, this.medium, this.rules))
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

  // Commands and migrations

  apply(command: Command, context: CommandContext<Effect>): Result {
    return this.asCommand(context, () => {
      const definition = this.definitions.find(({ version }) => version === this.version)
      const { apply } = present(definition, 'commands are applied only in a supported version')

      const result = apply(this.writer, command, context as CommandContext<unknown>)
      // A builder of Drizzle looks like a promise, but the advice for a write that is not run fits better.
      if (this.unusedWrites.has(result as object)) checkWritesUsed(this.unusedWrites)
      checkSynchronous(result, 'apply')
      this.checkNotRefused()
      this.checkNotInterrupted()
      checkWritesUsed(this.unusedWrites)
      if (result !== undefined) checkValue(result, 'result')
      return result as Result
    })
  }

  /** Begins a tentative change, and lets `work` use `writer`. */
  private asCommand<Value>(inputs: Inputs, work: () => Value): Value {
    this.begin()
    this.inputs = inputs
    if (this.draft?.isEntered !== true) this.lastTime = inputs.now
    if (this.unusedWrites.size > 0) this.unusedWrites.clear()
    runningCommand.checks = this.commandChecks

    try {
      return work()
    } finally {
      runningCommand.checks = undefined
      this.inputs = undefined
      this.refusal = undefined
      this.unfinishedTransactions = 0
      // A failure of the storage counts even if `work` has caught it.
      this.connection.check()
    }
  }

  private openDraft(): Draft {
    assert(this.version > 0, 'the cluster has chosen its first version')
    this.draft = new ConnectionDraft(this.connection, (time) => {
      this.lastTime = time
    })
    return this.draft
  }

  /** Applies a command, and adds the statements with which it writes to `writes`. */
  private record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    // The random numbers are counted, so that a replay can skip those that were drawn outside the recorded statements.
    const inputs = new CountedInputs(context)

    this.recording = new Recording(writes, inputs)
    try {
      return this.apply(command as Command, { ...context, random: inputs.random })
    } finally {
      this.recording = undefined
    }
  }

  /** Applies a command by repeating the statements that the leader has recorded. */
  private replay(writes: string, given: Inputs): void {
    const inputs = new CountedInputs(given)
    this.asCommand(inputs, () => replay(writes, { db: this.writer, inputs, boundary: this.crossBoundary }))
  }

  migrate(version: number, context: CommandContext<Effect>): void {
    this.begin()
    this.migrationSum = 0
    this.migrateTo(version, context)
  }

  /** Begins a tentative change. If the database is still empty, it first gets the oldest schema. */
  private begin(): void {
    if (this.version === 0) this.reset(this.oldestVersion)
    this.versionBefore = this.version
    this.migrationSumBefore = this.migrationSum
    this.connection.begin()
  }

  /** Runs the migrations up to `version`, and adds the checksum of their writes to the migration sum, modulo 2^32. */
  private migrateTo(version: number, inputs: Inputs): void {
    const sum = runMigrations(this.connection, this.migrations.slice(0, version), this.version, inputs)
    if (this.migrationSum !== null) this.migrationSum = (this.migrationSum + sum) >>> 0
    this.version = version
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

  /** Brings the database of a new cluster, which has had no commands yet, to the schema of this version. */
  reset(version: number): void {
    assert(version >= this.version, 'the version of a cluster never decreases')

    // One member may get here in a single call, and another in several. They must end up with the same data, so each
    // migration gets inputs of its own: the time 0, and random numbers whose seed is the version before it.
    while (this.version < version) {
      this.connection.begin()
      this.migrateTo(this.version + 1, initialInputs(this.version))
      this.connection.keep()
    }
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

  // Snapshots, and questions about upgrades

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

  /**
   * Whether a migration on the way to `version` uses SQL that the earliest release refuses. Such a migration needs the
   * cluster's rule `allMigrations`, and so must wait until the Synod upgrade is finalized.
   */
  needsAllMigrations(version: number): boolean {
    return this.migrations.slice(this.version, version).some((sql) => this.preview.scriptsNeedingUpgrade.has(sql))
  }

  /** Whether a migration's text had other line ends when it ran than it has in this code. */
  get hasOtherLineEnds(): boolean {
    return this.migrations.some((sql, at) => fingerprintOf(sql) !== this.fingerprints[at])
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
    this.preview.db.close()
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

function realInputs(): Inputs {
  return { now: Date.now(), random: Math.random, isLocal: true }
}
