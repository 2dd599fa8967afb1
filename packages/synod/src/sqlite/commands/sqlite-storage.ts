import { assert, present } from '../../core/index.ts'
import { checkSynchronous, checkValue, secretRandom } from '../../machine/index.ts'
import type { CommandContext, DatabaseStorage, Storage, StorageOptions } from '../../machine/index.ts'
import type { RecordingStorage, WriteRecorder, Writes } from '../../machine/index.ts'
import type { WriteRequest } from '../../replicate/admin/sql-access.ts'
import { BaseStorage } from './base-storage.ts'
import { Connection } from './connection.ts'
import type { Database, ReadonlyDatabase } from '../database.ts'
import { pendingByVersion, type Definition } from './definitions.ts'
import { databaseOn, type Runner } from '../statements/prepare.ts'
import { refusalAmongDialects } from '../statements/dialect.ts'
import type { Inputs } from './statements/functions.ts'
import { fingerprintOf, initialInputs, previewOf, runMigrations } from './migrations.ts'
import { checkWritesUsed, forgetWritesOnError, ormChecksOf, runningCommand, type OrmChecks } from './orm-checks.ts'
import { runScript } from '../operator/write-script.ts'
import { pendingColumnsOf } from './pending-columns.ts'
import { CountedInputs, Recording, replay, type Boundary } from './recording.ts'
import { totalOf } from './checksums/change-checksum.ts'

/** One member's storage for a `sqlite` machine. It applies commands and migrations, each as one tentative change. */
export class SqliteStorage<Command, Result, Effect>
  extends BaseStorage<Connection>
  implements Storage<ReadonlyDatabase, Command, Result, Effect>, DatabaseStorage, RecordingStorage
{
  /** The database as reads see it. */
  readonly state: ReadonlyDatabase
  /**
   * If commands run on the leader, it records a command's statements through this, and all members replay them.
   */
  readonly writeRecorder: WriteRecorder = {
    openDraft: () => this.openDraft(),
    record: (command, context, writes) => this.record(command, context, writes),
    recordSql: (request, context, writes) => this.recordSql(request as WriteRequest, context, writes),
    replay: (writes, inputs) => this.replay(writes, inputs),
    rowSum: () => totalOf(this.connection.checksum),
  }
  protected readonly oldestVersion: number
  /** The user's code for each supported version, oldest first. Version n has the schema of the first n migrations. */
  private readonly definitions: readonly Definition[]
  /** The database as commands see it. */
  private readonly writer: Database
  /** An empty database with the oldest schema. It serves reads until the cluster has chosen its first version. */
  private readonly preview: Connection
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

  constructor(migrations: readonly string[], definitions: readonly Definition[], options: StorageOptions) {
    // A mistake in a migration shows here, before the file is opened.
    const oldestVersion = present(definitions[0], 'a machine has a version').version
    const pendingColumns = pendingByVersion(migrations, definitions)
    const preview = previewOf(migrations, oldestVersion)

    super(migrations, options, (medium, rules) => new Connection(medium.db, medium, rules))
    this.definitions = definitions
    this.oldestVersion = oldestVersion
    this.preview = preview

    this.state = this.createReader()
    this.writer = this.createWriter()

    // An ORM's adapter looks up here which columns the running code expects, but the current schema still lacks.
    for (const db of [this.state, this.writer]) pendingColumnsOf.set(db, () => pendingColumns.get(this.schemaVersion))

    ormChecksOf.set(this.writer, this.commandChecks)
    ormChecksOf.set(this.state, { isEnabled: () => true })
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
    const isReplaying = (): boolean => this.inputs instanceof CountedInputs
    const { prepare } = databaseOn(this.runStatement, () => this.rules.cluster.emptyBlobs || this.isRun, isReplaying)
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
      if (recording !== undefined) this.refusal ??= connection.refusalOfNewWrite(sql)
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
    this.noteTime(inputs.now)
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

  /** Applies a command, and adds the statements with which it writes to `writes`. */
  private record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    return this.recorded(context, writes, (counted) => this.apply(command as Command, counted))
  }

  /** Like `record`, for an operator's statements. The rules for a command's SQL apply to them too. */
  private recordSql(request: WriteRequest, context: CommandContext<unknown>, writes: Writes): unknown {
    const execute = (sql: string): number => this.writer.prepare(sql).run().changes
    const finish = (): void => void writes.textIfFitsWith([])

    return this.recorded(context, writes, (counted) =>
      this.asCommand(counted, () => runScript(request, { execute, finish })),
    )
  }

  private recorded(
    context: CommandContext<unknown>,
    writes: Writes,
    work: (context: CommandContext<unknown>) => unknown,
  ): unknown {
    // The random numbers are counted, so that a replay can skip those that were drawn outside the recorded statements.
    const inputs = new CountedInputs(context)

    this.recording = new Recording(writes, inputs)
    try {
      return work({ ...context, random: inputs.random })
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

  /** Runs the migrations up to `version`, and adds the checksum of their writes to the migration sum, modulo 2^32. */
  private migrateTo(version: number, inputs: Inputs): void {
    const sum = runMigrations(this.connection, this.migrations.slice(0, version), this.version, inputs)
    if (this.migrationSum !== null) this.migrationSum = (this.migrationSum + sum) >>> 0
    this.version = version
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

  // Questions about upgrades

  refusalOfMigrations(version: number, emptyAt?: number): string | undefined {
    for (let done = this.version; done < version; done++) {
      const refusal = this.preview.refusedScripts.get(this.migrations[done] ?? '')
      if (refusal !== undefined) return `migration ${done + 1} is refused: ${refusal}`
    }
    return emptyAt === undefined ? undefined : this.refusalOfInitialMigrations(emptyAt, version)
  }

  /** Before the first command, migrations get the same random numbers in every cluster. See `initialInputs`. */
  private refusalOfInitialMigrations(from: number, to: number): string | undefined {
    const { predictableScripts } = this.preview
    const refused = this.migrations.findIndex((sql, at) => at >= from && at < to && predictableScripts.has(sql))
    if (refused < 0) return undefined

    return (
      `migration ${refused + 1} is refused: in a new cluster, random() and randomblob() would give it the same values ` +
      'as in every other installation. Create those values in a command instead'
    )
  }

  /** Whether a migration's text had other line ends when it ran than it has in this code. */
  get hasOtherLineEnds(): boolean {
    return this.migrations.some((sql, at) => fingerprintOf(sql) !== this.fingerprints[at])
  }

  override close(): void {
    if (!this.isClosed) this.preview.db.close()
    super.close()
  }
}

function realInputs(): Inputs {
  return { now: Date.now(), random: secretRandom(() => crypto.randomUUID()), isLocal: true }
}
