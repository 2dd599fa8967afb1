import { SqlSession } from '../sql/session.ts'
import type { SqlSource } from '../sql/source.ts'
import type {
  Client,
  InArgs,
  InStatement,
  IntMode,
  ResultSet,
  Transaction,
  TransactionMode,
} from './client-interface.ts'
import { Connection, originMessage } from './connection.ts'
import { clientClosedError, clientErrorOf, LibsqlError, withClientErrors } from './errors.ts'
import { resultOf } from './outcomes.ts'
import { splitScript } from './script.ts'
import { type GivenStatement, statementOf, statementsOf } from './statement.ts'

interface LibsqlClientOptions {
  /** The default is `number`. */
  readonly intMode?: IntMode | undefined
  /** Releases the database. Every call of the client's `close` calls it. */
  readonly close: () => Promise<void>
}

/**
 * The interface of `@libsql/client` on a replicated database. This class checks and copies the arguments, and converts
 * results and errors. No method awaits anything before it calls the connection, because that would reorder the calls.
 */
export class LibsqlClient implements Client {
  readonly protocol: string = 'file'

  readonly #source: SqlSource
  readonly #intMode: IntMode
  readonly #close: () => Promise<void>
  #connection: Connection
  #isClosed = false

  constructor(source: SqlSource, { intMode = 'number', close }: LibsqlClientOptions) {
    this.#source = source
    this.#intMode = intMode
    this.#close = close
    this.#connection = connect(source, intMode)
  }

  get closed(): boolean {
    return this.#isClosed
  }

  async execute(given: InStatement, args?: InArgs): Promise<ResultSet> {
    this.#checkOpen()
    const statement = statementOf(given, args, this.#intMode)

    try {
      return resultOf(await this.#connection.execute(statement), this.#intMode)
    } catch (error) {
      throw clientErrorOf(error)
    }
  }

  async batch(given: GivenStatement[], mode: TransactionMode = 'deferred'): Promise<ResultSet[]> {
    this.#checkOpen()
    checkMode(mode)
    return await withClientErrors(this.#connection.batch(statementsOf(given, this.#intMode)))
  }

  async migrate(given: InStatement[]): Promise<ResultSet[]> {
    this.#checkOpen()
    return await withClientErrors(this.#connection.migrate(statementsOf(given, this.#intMode)))
  }

  async transaction(mode: TransactionMode = 'write'): Promise<Transaction> {
    this.#checkOpen()
    checkMode(mode)
    return await withClientErrors(this.#connection.begin(new Error(originMessage), mode))
  }

  async executeMultiple(sql: string): Promise<void> {
    this.#checkOpen()
    return await withClientErrors(this.#connection.runScript(splitScript(sql)))
  }

  async sync(): Promise<never> {
    this.#checkOpen()
    throw new LibsqlError('members replicate by themselves, so remove the call of sync()', 'SYNC_NOT_SUPPORTED')
  }

  reconnect(): void {
    this.#connection.close()
    this.#connection = connect(this.#source, this.#intMode)
    this.#isClosed = false
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#connection.close()
    return this.#close()
  }

  /** Gives up the writes that a closed client still has. See `Connection.abandon`. */
  abandon(): void {
    this.#connection.abandon()
  }

  /** Whether a `BEGIN` has begun a transaction that may write, and no statement has ended it. */
  get hasUnfinishedBegin(): boolean {
    return this.#connection.holdsWriteLock
  }

  /** For a client that nobody closes, but that is not expected to make further calls. It still takes them. */
  releaseConnection(): void {
    this.#connection.release()
  }

  #checkOpen(): void {
    if (this.#isClosed) throw clientClosedError()
  }
}

/**
 * Hot reloading drops clients without closing them, so their SQLite connections would pile up. The registry holds only
 * the session. Anything that has an error would keep the client alive, because a stack trace refers to its callers.
 */
const droppedConnections = new FinalizationRegistry<SqlSession>((session) => {
  session.isClosed = true
})

function connect(source: SqlSource, intMode: IntMode): Connection {
  const session = new SqlSession()
  const connection = new Connection(source, intMode, session)
  droppedConnections.register(connection, session)
  return connection
}

function checkMode(mode: unknown): void {
  if (mode !== 'write' && mode !== 'read' && mode !== 'deferred')
    throw new RangeError('Unknown transaction mode, supported values are "write", "read" and "deferred"')
}
