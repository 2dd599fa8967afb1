import type { StatementColumnMetadata, StatementResultingChanges } from 'node:sqlite'
import type { SqlValue } from '../../../sqlite/database.ts'
import { checkNothingFollows } from '../../sql/one-statement.ts'
import { sqliteValueBytesMax, type ResultLimit, type ResultSize } from '../../sql/result-size.ts'
import { sqliteConstants } from '../../../sqlite/node-sqlite.ts'
import type { Authorizer, Database, NativeArguments, NativeStatement } from '../sql/database.ts'
import type { Execution, Question, Request, Response, Slice } from './program.ts'

/** Takes the slices of a result that is on its way from the thread. */
export interface RowReceiver {
  /** Whether the result may have this size. */
  accepts(size: ResultSize): boolean
  add(rows: readonly SqlValue[][]): void
}

type Preparation = Extract<Request, { readonly type: 'prepare' }>

/** The response to a `Preparation`. `length` is that of the text which SQLite has used. */
interface Description {
  readonly length: number
  readonly columns: readonly StatementColumnMetadata[]
}

/** What a connection needs of its thread. */
export interface ThreadLink {
  readonly isAlive: boolean
  /** Undefined unless a statement is running. */
  readonly statement: object | undefined
  send(request: Request): void
  /** Blocks until the thread has responded. */
  call(database: RemoteDatabase, request: Request): Response
  start(database: RemoteDatabase, request: Request, sql: string, receiver?: RowReceiver): Promise<Response>
}

/** A connection on another thread. */
export class RemoteDatabase implements Database {
  isTransaction = false
  private authorize: Authorizer = () => sqliteConstants().SQLITE_DENY
  private readonly thread: ThreadLink
  /** The connection's number on its thread. */
  private readonly connection: number
  private isClosed = false
  private lastStatement = 0
  private valueBytesMax = sqliteValueBytesMax

  constructor(thread: ThreadLink, connection: number) {
    this.thread = thread
    this.connection = connection
  }

  get isOpen(): boolean {
    return !this.isClosed && this.thread.isAlive
  }

  setAuthorizer(authorize: Authorizer): void {
    this.authorize = authorize
  }

  /** A call to the member for each row would be far too slow, so the thread uses SQLite's own functions. */
  useInputs(): void {}

  limitValues(bytesMax: number): void {
    this.valueBytesMax = bytesMax
  }

  exec(sql: string): void {
    this.call({ type: 'exec', connection: this.connection, sql })
  }

  rows(sql: string): SqlValue[][] {
    return this.call({ type: 'rows', connection: this.connection, sql }) as SqlValue[][]
  }

  rowsAfter(script: string, sql: string): SqlValue[][] {
    return this.call({ type: 'rows', connection: this.connection, script, sql }) as SqlValue[][]
  }

  prepare(sql: string): NativeStatement {
    const request = this.preparationOf(sql)
    return this.statementFrom(request, this.call(request) as Description)
  }

  async prepareSlow(sql: string): Promise<NativeStatement> {
    const request = this.preparationOf(sql)
    return this.statementFrom(request, await this.start<Description>(request, sql))
  }

  private preparationOf(sql: string): Preparation {
    return { type: 'prepare', connection: this.connection, statement: ++this.lastStatement, sql }
  }

  private statementFrom(
    { connection, statement, sql }: Preparation,
    { length, columns }: Description,
  ): NativeStatement {
    const close = (): void => {
      if (this.isOpen) this.thread.send({ type: 'finalize', connection, statement, isSilent: true })
    }

    try {
      checkNothingFollows(sql, length)
    } catch (error) {
      close()
      throw error
    }

    const executionWith = (parameters: NativeArguments): Execution => ({
      statement,
      parameters,
      valueBytesMax: this.valueBytesMax,
    })
    return {
      columns: columns.map(({ name }) => name),
      columnTypes: columns.map(({ type }) => type ?? ''),
      all: (parameters, limit) => this.all(sql, executionWith(parameters), limit),
      run: (parameters) =>
        this.start<StatementResultingChanges>({ type: 'run', connection, ...executionWith(parameters) }, sql),
      close,
    }
  }

  private async all(sql: string, execution: Execution, limit: ResultLimit | undefined): Promise<SqlValue[][]> {
    const rows: SqlValue[][] = []
    let refusal: unknown

    const receiver: RowReceiver = {
      accepts: (size) => {
        try {
          limit?.check(size)
          return true
        } catch (error) {
          refusal = error
          return false
        }
      },
      add: (slice) => {
        for (const row of slice) rows.push(row)
      },
    }

    const request: Request = { type: 'all', connection: this.connection, ...execution, isLimited: limit !== undefined }
    const last = await this.start<Slice | undefined>(request, sql, receiver)
    if (last === undefined || !receiver.accepts(last.size)) throw refusal

    receiver.add(last.rows)
    return rows
  }

  commit(): Promise<unknown> {
    const sql = 'COMMIT'
    return this.start({ type: 'rows', connection: this.connection, sql }, sql)
  }

  /** If a statement is running on the thread, the connection stays open until that has ended. */
  close(): void {
    const { thread, connection } = this
    this.isClosed = true

    if (thread.statement === undefined) this.call({ type: 'close', connection, isSilent: false })
    else thread.send({ type: 'close', connection, isSilent: true })
  }

  call(request: Request): unknown {
    // oxlint-disable-next-line no-useless-call -- This is the thread's own method.
    return this.valueOf(this.thread.call(this, request))
  }

  private async start<Value>(request: Request, sql: string, receiver?: RowReceiver): Promise<Value> {
    if (!this.thread.isAlive) throw new Error("the statement's thread has ended")
    return this.valueOf(await this.thread.start(this, request, sql, receiver)) as Value
  }

  /** Returns the authorizer's decision. */
  answer({ question, actions }: Question): number {
    for (const action of actions) this.authorize(...action)
    return this.authorize(...question)
  }

  private valueOf({ value, error, isTransaction, actions }: Response): unknown {
    this.isTransaction = isTransaction
    for (const action of actions) this.authorize(...action)

    if (error !== undefined) throw Object.assign(new Error(error.message), error)
    return value
  }
}
