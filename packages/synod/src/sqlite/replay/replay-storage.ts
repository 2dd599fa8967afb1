import { randomBytes } from 'node:crypto'
import type { Eventual } from '../../platform/eventual.ts'
import { assert } from '../../core/index.ts'
import type { ChangeInputs, DatabaseStorage, RecordingStorage, Storage } from '../../machine/index.ts'
import type { StorageOptions, WriteRecorder, Writes } from '../../machine/index.ts'
import type { WriteRequest, WriteResult } from '../../replicate/admin/sql-access.ts'
import { BaseStorage } from '../commands/base-storage.ts'
import { totalOf } from '../commands/checksums/change-checksum.ts'
import type { ReadonlyDatabase } from '../database.ts'
import { runScriptIn } from '../operator/write-script.ts'
import type { Inputs } from '../commands/statements/functions.ts'
import { databaseOn } from '../statements/prepare.ts'
import { Change, replayChange } from './change.ts'
import { type SqlArguments, type SqlChange, type SqlOutcome, type SqlState } from '../interactive/contract.ts'
import { ReplayConnection, type Statement } from './replay-connection.ts'
import { failureOf, refuseCounters, runQuery } from './queries.ts'
import { StatementRecorder } from './recorded-statements.ts'
import { SeededInputs } from './seeded-inputs.ts'

/** The machine has one version, whose schema is empty. The bookmark describes that as one migration without SQL. */
const migrations = ['']
const onlyVersion = 1

/** One member's storage for a `libsql` machine of version 1, which replays statements. */
export class ReplayStorage
  extends BaseStorage<ReplayConnection>
  implements Storage<SqlState, never, never>, DatabaseStorage, RecordingStorage
{
  readonly state: SqlState & ReadonlyDatabase
  readonly writeRecorder: { beginChange(inputs: ChangeInputs, writes: Writes): Change } & WriteRecorder = {
    openDraft: () => this.openDraft(),
    beginChange: (inputs, writes) => this.beginChange(inputs, writes),
    record: () => this.apply(),
    replay: (writes, { now }) => this.replay(writes, now),
    rowSum: () => totalOf(this.connection.checksum),
  }
  readonly hasOtherLineEnds = false
  protected readonly oldestVersion: number = onlyVersion
  /** The number of seeds that reads have used in a simulation. */
  private simulatedSeeds = 0

  constructor(options: StorageOptions) {
    super(migrations, options, (medium) => new ReplayConnection(medium.db, medium))

    const { prepare } = databaseOn((sql, use) => {
      const connection = this.connectionForRead()
      const statement = parseQuery(connection, sql)
      if (statement.kind !== 'query') throw new Error('`prepare` takes only queries: use `query` for other statements')
      return connection.read(statement, this.inputsOfRead(), ({ native }) => use(native))
    })
    this.state = { version: onlyVersion, prepare, query: (sql, values) => this.query(sql, values) }
  }

  // Reads

  private query(sql: string, values: SqlArguments): SqlOutcome {
    const connection = this.connectionForRead()
    try {
      return runQuery(connection, parseQuery(connection, sql), values, this.inputsOfRead())
    } catch (error) {
      return failureOf(error)
    }
  }

  private connectionForRead(): ReplayConnection {
    if (this.isClosed) throw new Error('the database is closed, because its member has stopped')
    return this.connection
  }

  /** A simulation must be repeatable, so there a read gets the time of the last change, and predictable numbers. */
  private inputsOfRead(): Inputs {
    const isSimulated = this.files === undefined
    const source = isSimulated
      ? { now: this.lastTime, seed: () => String(this.simulatedSeeds++) }
      : { now: Date.now(), seed: () => randomBytes(32).toString('hex') }
    return new SeededInputs(source, true)
  }

  // Changes

  private beginChange(inputs: ChangeInputs, writes: Writes): Change {
    this.begin()
    return new Change(this.connection, inputs, { recorder: new StatementRecorder(writes), rules: this.rules })
  }

  /** Runs an operator's statements in this transaction. */
  writeIn(change: SqlChange, request: WriteRequest): Eventual<WriteResult> {
    return runScriptIn(change, request, false)
  }

  private replay(writes: string, now: number): void {
    this.begin()
    this.noteTime(now)
    replayChange(this.connection, writes, now)
  }

  apply(): never {
    // The caller rolls a rejected command back.
    this.begin()
    throw new Error("this machine has no commands: use the client's `execute`, `batch` or `transaction`")
  }

  migrate(): void {
    assert(false, 'a machine with one version is never migrated')
  }

  needsAllMigrations(): boolean {
    return false
  }

  refusalOfMigrations(): undefined {
    return undefined
  }

  reset(): void {
    if (this.version === onlyVersion) return

    this.connection.begin()
    this.connection.createOwnTables()
    this.connection.keep()
    this.version = onlyVersion
  }
}

/** Throws unless the statement can run outside a transaction. */
function parseQuery(connection: ReplayConnection, sql: string): Statement {
  const statement = connection.parse(sql)
  refuseCounters(statement)
  if (statement.isRead) return statement

  // A malformed statement is better reported as such.
  connection.checkSyntax(statement)
  throw new Error('a read cannot change the database: run the statement in a transaction')
}
