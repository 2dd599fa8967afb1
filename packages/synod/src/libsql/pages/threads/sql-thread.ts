import { assert, messageOf } from '../../../core/index.ts'
import { resultCode, SqliteError } from '../engine/c-api.ts'
import type { Reading } from '../frames/view.ts'
import type { Connector, Database } from '../sql/database.ts'
import type { Availability, Closing, Request, Response, SentReading } from './messages.ts'
import { RemoteDatabase } from './remote-database.ts'
import type { SlowLog } from './slow-log.ts'
import type { Listener, ThreadPort } from './worker-port.ts'

interface RunningStatement {
  readonly sql: string
  readonly since: number
  /** When it was told to stop. */
  interruptedAt?: number
}

/** A thread with connections to SQLite. It runs one statement at a time. */
export class SqlThread implements Connector {
  /** The statement that is running, if any. */
  statement: RunningStatement | undefined
  /** How much it has of the memory that all threads share. It keeps that until it has ended. */
  borrowedBytes = 0
  /** Set by `stop`. It resolves when the thread has ended. */
  ended: Promise<unknown> | undefined
  private readonly port: ThreadPort
  private readonly mustStop: Int32Array
  private readonly slowLog: SlowLog
  private readonly availabilityOf: (bytes: number) => Availability
  private hasMuchGarbage = false
  private lastConnection = 0
  private lastReading: Reading | undefined

  /** `mustStop` is the one in the thread's `ThreadData`. `availabilityOf` concerns the memory that all threads share. */
  constructor(port: ThreadPort, mustStop: Int32Array, slowLog: SlowLog, availabilityOf: SqlThread['availabilityOf']) {
    this.port = port
    this.mustStop = mustStop
    this.slowLog = slowLog
    this.availabilityOf = availabilityOf
  }

  /** False once it has ended, or was told to. */
  get isAlive(): boolean {
    return this.ended === undefined
  }

  /** Whether it should be stopped once it is not needed, to free its memory. */
  get isBloated(): boolean {
    return this.borrowedBytes > 0 || this.hasMuchGarbage
  }

  /** Raises `borrowedBytes` to this amount, unless that much is not left. */
  borrow(bytes: number): Availability {
    const availability = this.availabilityOf(bytes - this.borrowedBytes)
    if (availability === 'now') this.borrowedBytes = bytes

    // Without a statement, the member is blocked by the request, and could end no thread.
    return availability === 'soon' && this.statement === undefined ? 'no' : availability
  }

  connect(reading: Reading): Database {
    return new RemoteDatabase(this, ++this.lastConnection, reading)
  }

  /** Returns what the next request must have of a view. */
  toSend(reading: Reading): SentReading {
    const { lastReading } = this
    this.lastReading = reading

    const isKnown = reading.segments === lastReading?.segments && reading.fileIndex === lastReading.fileIndex
    return isKnown ? { view: reading.view } : reading
  }

  /** Blocks until the thread has responded. */
  call(request: Request, listener: Listener): Response {
    this.checkIdle()
    return this.noted(this.port.call(request, listener))
  }

  /** Sends a request that may take long, on behalf of the statement `sql`. Once it settles, the thread uses no page. */
  async start(request: Request, listener: Listener, sql: string): Promise<Response> {
    this.checkIdle()
    const statement = { sql, since: performance.now() }
    this.statement = statement
    Atomics.store(this.mustStop, 0, 0)

    try {
      return this.noted(await this.port.start(request, listener, sql))
    } catch (error) {
      // Only a result that exceeds its heap should make a thread end by itself.
      const advice = this.isAlive ? ': select fewer rows at a time' : ''
      this.stop()
      throw new SqliteError(
        `the statement's thread has ended, because ${messageOf(error)}${advice}`,
        resultCode.noMemory,
      )
    } finally {
      this.statement = undefined
      this.slowLog.ended(statement, performance.now())
    }
  }

  private checkIdle(): void {
    if (!this.isAlive) throw new Error("the statement's thread has ended")
    assert(this.statement === undefined, 'the thread is idle')
  }

  private noted(response: Response): Response {
    if (!response.isSound) this.stop()
    this.hasMuchGarbage = response.hasMuchGarbage
    return response
  }

  close(closing: Closing): void {
    if (this.isAlive) this.port.close(closing)
  }

  /** Asks the running statement to stop. If it does not, `Threads` ends the thread. */
  interrupt(): void {
    if (this.statement === undefined) return

    this.statement.interruptedAt ??= performance.now()
    Atomics.store(this.mustStop, 0, 1)
  }

  /** Ends the thread together with its statement, and so closes its connections. */
  stop(): void {
    this.ended ??= this.port.terminate().then(() => (this.borrowedBytes = 0))
  }
}
