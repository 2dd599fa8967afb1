import type { Logger } from '../../core/index.ts'
import { SqlError, type SqlFailure, type SqlOutcome, type SqlResult } from '../sql/contract.ts'
import { ResultRefused, resultTooLarge } from '../sql/result-size.ts'
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { statementsIn } from '../../sqlite/statements/split-statements.ts'
import { controlOf } from '../client/control.ts'
import { LibsqlError } from '../client/errors.ts'
import { failureOf } from '../client/outcomes.ts'
import { statementWithoutValues, type Statement } from '../client/statement.ts'
import type { HttpSettings } from './http-options.ts'
import { valuesFor } from './arguments.ts'
import { statementErrorFrom } from './errors.ts'
import type { UrlHost } from './host.ts'
import { isForLackOfRoom, type MessageMemory } from './message-memory.ts'
import type { Endpoint, SentStatement } from './requests.ts'
import { descriptionJson, encodeResult, type EncodedResult, type Failure } from './responses.ts'
import type { Stream } from './stream.ts'

export interface StatementsParts {
  readonly errors: HttpSettings['errors']
  readonly host: UrlHost
  readonly log: Logger
  /** The number of errors that clients have got, by their code. */
  readonly failures: Map<string, number>
}

const messageLengthMax = 10_000
const messageLengthWhenFull = 100

/** Runs the statements of one message on its stream, and keeps their results within the limit of one response. */
export class Statements {
  readonly stream: Stream
  private readonly endpoint: Endpoint
  private readonly memory: MessageMemory
  private readonly parts: StatementsParts
  private count = 0
  private resultLength = 0

  constructor(endpoint: Endpoint, stream: Stream, memory: MessageMemory, parts: StatementsParts) {
    this.endpoint = endpoint
    this.stream = stream
    this.memory = memory
    this.parts = parts
  }

  /** Throws a `LibsqlError`. */
  bind(sent: SentStatement): Statement {
    const sql = this.stream.textOf(sent.sql)
    return { sql, values: valuesFor(sql, sent), control: controlOf(sql) }
  }

  async execute(sent: SentStatement): Promise<EncodedResult | Failure> {
    if (this.endsSlice()) await this.parts.host.nextTick()

    try {
      const statement = this.bind(sent)
      this.checkOpen()
      if (statement.control === undefined) this.checkRoom()

      const elapsedMs = this.stopwatch()
      const result = await this.executeWithRoom(statement)
      const encoded = await this.encode(result, statement.sql, sent.wantsRows, elapsedMs())
      return this.stream.uncommitted.noteAnswer(encoded)
    } catch (error) {
      return this.failureOf(error)
    }
  }

  private async executeWithRoom(statement: Statement): Promise<SqlResult> {
    if (!this.canRunAgain(statement)) return this.stream.execute(statement)

    const attempt = (): Promise<SqlOutcome> => this.stream.execute(statement).catch(lackOfRoomIn)
    const outcome = await this.withRoom(attempt, isForLackOfRoom)
    if (outcome.type === 'failure') throw new SqlError(outcome)
    return outcome
  }

  private canRunAgain({ sql, control }: Statement): boolean {
    // A COMMIT may repeat the statements of its transaction, which must then give the same results.
    if (control !== undefined) return false

    // SQLite commits a write even if its rows are refused, and only losing the temporary tables would undo that.
    return this.stream.session.temporaryObjects.length === 0 || isReadOnly(sql)
  }

  /** See `Stream.executeTogether`. */
  executeTogether(statements: readonly Statement[]): Promise<SqlOutcome[]> {
    const attempt = (): Promise<SqlOutcome[]> =>
      this.stream.executeTogether(statements).catch((error: unknown) => [lackOfRoomIn(error)])
    return this.withRoom(attempt, (outcomes) => isForLackOfRoom(outcomes.at(-1)))
  }

  /** See `MessageMemory.withRoom`. A rollback keeps `last_insert_rowid()` and the settings, so this puts them back. */
  private withRoom<Result>(attempt: () => Promise<Result>, lacksRoom: (result: Result) => boolean): Promise<Result> {
    const { session } = this.stream
    const { state } = session

    const attemptFromStart = (): Promise<Result> => {
      session.state = state
      return attempt()
    }
    return this.memory.withRoom(attemptFromStart, lacksRoom)
  }

  /** Throws the error of the first statement that fails. */
  async runScript(text: string): Promise<void> {
    const script: Statement[] = []
    for (const sql of statementsIn(text)) {
      script.push(statementWithoutValues(sql))
      if (this.endsSlice()) await this.parts.host.nextTick()
    }

    this.checkOpen()

    // This is not stopped for lack of room. It could not run again, because it may have committed a part.
    await this.stream.runScript(script)
  }

  /** Counts a statement or a request, and says whether the member must first have a turn. */
  endsSlice(): boolean {
    return ++this.count % this.stream.quota.limits.statementsPerSlice === 0
  }

  canExecuteTogether(statements: readonly Statement[]): boolean {
    return !this.stream.isClosed && !this.isFull && this.stream.canExecuteTogether(statements)
  }

  /** A stream is also closed as soon as its client has gone. */
  checkOpen(): void {
    if (this.stream.isClosed) throw new LibsqlError('an earlier request has closed the stream', 'STREAM_CLOSED')
  }

  /** Returns the description in JSON. Throws if the statement cannot be prepared. */
  async describe(sql: string): Promise<string> {
    this.checkRoom()

    const attempt = (): Promise<string | SqlFailure> => this.describeIfRoom(sql).catch(lackOfRoomIn)
    const description = await this.withRoom(attempt, (outcome) => typeof outcome !== 'string')
    if (typeof description !== 'string') throw new SqlError(description)

    this.noteEncoded(description.length)
    return description
  }

  /** A text as short as `SELECT ?32766` has a long description. */
  private async describeIfRoom(sql: string): Promise<string> {
    const description = descriptionJson(sql, await this.stream.describe(sql))
    this.memory.growForRows({ bytes: description.length, blobs: 0 }, this.stream.holdsWriteLock)
    return description
  }

  /** A result that exists is always sent, because its statement may have written. It is the later ones that fail. */
  private checkRoom(): void {
    // A refusal may say that an earlier copy of the message has run, which this error would deny.
    if (this.isFull && this.stream.refusal === undefined)
      throw new LibsqlError(resultTooLarge(this.stream.quota.limits.responseBytes).message, 'SQLITE_TOOBIG')
  }

  private get isFull(): boolean {
    return this.resultLength > this.stream.quota.limits.responseBytes
  }

  /** Returns a function that gives the milliseconds since this call. */
  stopwatch(): () => number {
    const { host } = this.parts
    const start = host.now()
    return () => host.now() - start
  }

  async encode(result: SqlResult, sql: string, wantsRows: boolean, durationMs = 0): Promise<EncodedResult> {
    const encoded = await encodeResult(result, { sql, wantsRows, durationMs }, this.endpoint, this.parts.host)
    this.noteEncoded(encoded.length + encoded.columns.length)
    return encoded
  }

  private noteEncoded(length: number): void {
    this.resultLength += length
    this.memory.noteEncoded(length)
  }

  failureOf(error: unknown): Failure {
    this.stream.uncommitted.forget()

    const { errors, log, failures } = this.parts
    const { message, code } = statementErrorFrom(error, errors, log)
    failures.set(code, (failures.get(code) ?? 0) + 1)

    // An error may quote a long name or value.
    const lengthMax = this.isFull ? messageLengthWhenFull : messageLengthMax
    const shortened = message.length > lengthMax ? `${message.slice(0, lengthMax).toWellFormed()}…` : message
    this.noteEncoded(shortened.length)
    return { type: 'error', error: { message: shortened, code } }
  }
}

/** Returns the failure of a statement that has found no room for its rows. Throws any other error again. */
function lackOfRoomIn(error: unknown): SqlFailure {
  if (error instanceof ResultRefused) return { ...failureOf(error.message), code: error.errcode }
  if (error instanceof SqlError && isForLackOfRoom(error.failure)) return error.failure
  throw error
}
