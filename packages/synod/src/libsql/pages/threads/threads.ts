import { messageOf, type Logger } from '../../../core/index.ts'
import type { WasmModule } from '../engine/web-assembly.ts'
import type { PagePlaces } from '../file/database-file.ts'
import { refusableActions } from '../sql/rules.ts'
import { sharedBytesOf } from '../sql/statement-memory.ts'
import type { Availability } from './messages.ts'
import { SlowLog } from './slow-log.ts'
import { SqlThread } from './sql-thread.ts'
import type { StartThread } from './worker-port.ts'

interface ThreadsParts {
  /** Undefined if this member must run all statements on its own thread. */
  readonly startThread: StartThread | undefined
  readonly module: WasmModule
  readonly places: PagePlaces
  /** See `StatementOptions`. */
  readonly slowStatementTime?: number | undefined
  /** See `StatementOptions`. */
  readonly memoryBytes?: number | undefined
  /** See `LocalEngine`. */
  readonly keepsReserve: boolean
  readonly log: Logger | undefined
}

/** A busy thread takes up to 40 % of this: for its cache of pages, its heap, and what the allocator keeps for it. */
const memoryPerThread = 2 ** 30 / 2
/** A statement that has not stopped within this time is inside a function or a sort, and ends with its thread. */
const stoppingMsMax = 500

/** Starts and ends one member's threads, and logs their slow statements. */
export class Threads {
  /** False once a thread has failed to start. */
  canStart: boolean
  /** How many may run queries. */
  readonly queryThreadsMax: number
  private readonly parts: ThreadsParts
  /** One that was stopped stays here until it has ended. */
  private readonly threads = new Set<SqlThread>()
  private readonly slowLog: SlowLog
  private isClosed = false

  constructor(parts: ThreadsParts) {
    this.parts = parts
    this.canStart = parts.startThread !== undefined
    this.slowLog = new SlowLog(parts.slowStatementTime ?? Infinity, parts.log)

    const affordable = Math.round((parts.memoryBytes ?? Infinity) / memoryPerThread)
    this.queryThreadsMax = Math.min(8, Math.max(2, affordable))
  }

  /** Returns undefined if that is not possible. */
  async start(): Promise<SqlThread | undefined> {
    const { startThread, module, keepsReserve, log } = this.parts
    if (startThread === undefined || !this.canStart) return undefined

    const { path, descriptor, spill, memory } = this.parts.places
    const mustStop = new Int32Array(new SharedArrayBuffer(4))
    const data = { module, places: { path, descriptor, spill, memory }, mustStop, refusableActions, keepsReserve }

    try {
      const thread = new SqlThread(await startThread(data), mustStop, this.slowLog, (bytes) =>
        this.availabilityOf(bytes),
      )
      this.threads.add(thread)
      if (this.isClosed) thread.stop()
      return thread.isAlive ? thread : undefined
    } catch (error) {
      const problem = `slow statements will block this member, because it cannot start a thread: ${messageOf(error)}`
      if (this.canStart) log?.warn(problem, { error })

      this.canStart = false
      return undefined
    }
  }

  /** Says whether a thread can have this much more of the shared memory. */
  private availabilityOf(bytes: number): Availability {
    const threads = [...this.threads]
    const fitsBeside = (borrowers: readonly SqlThread[]): boolean =>
      borrowers.reduce((sum, { borrowedBytes }) => sum + borrowedBytes, bytes) <= sharedBytesOf(this.parts.memoryBytes)
    if (fitsBeside(threads)) return 'now'

    // A thread that has borrowed memory usually ends soon after its statement.
    return fitsBeside(threads.filter(({ statement }) => statement !== undefined)) ? 'soon' : 'no'
  }

  /** Call it periodically. */
  review(): void {
    const now = performance.now()

    for (const thread of this.threads) {
      const { statement, ended } = thread
      void ended?.then(() => this.threads.delete(thread))
      if (statement === undefined) continue

      if (now - (statement.interruptedAt ?? now) > stoppingMsMax) thread.stop()
    }

    const running = [...this.threads].flatMap(({ statement }) => statement ?? [])
    this.slowLog.review(running, now)
  }

  /** Ends all threads together with their statements. Returns a promise of their ends, if there are any. */
  close(): Promise<unknown> | undefined {
    this.isClosed = true
    this.canStart = false

    for (const thread of this.threads) thread.stop()
    return this.threads.size === 0 ? undefined : Promise.all([...this.threads].map(async ({ ended }) => ended))
  }
}
