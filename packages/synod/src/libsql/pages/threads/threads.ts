import { messageOf, type Logger } from '../../../core/index.ts'
import { withoutLiterals } from '../../../sqlite/statements/without-literals.ts'
import type { SqlThread, StartThread } from './sql-thread.ts'

interface ThreadsParts {
  /** Undefined if this member must run all statements on its own thread. */
  readonly startThread: StartThread | undefined
  /** How long a statement may run without a warning, in milliseconds. */
  readonly statementTimeLimit: number
  /** See `StatementOptions`. */
  readonly memoryBytes?: number | undefined
  readonly log: Logger | undefined
}

/** A busy thread takes up to 40 % of this: for its cache of pages, its heap, and what the allocator keeps for it. */
const memoryPerThread = 2 ** 30 / 3

/** Starts one member's threads, and warns of their statements that take too long. */
export class Threads {
  /** False once a thread has failed to start. */
  canStart: boolean
  /** How many may run queries. One whose statement has passed the time limit does not count. */
  readonly queryThreadsMax: number
  private readonly parts: ThreadsParts
  private readonly threads = new Set<SqlThread>()
  private readonly overdue = new WeakSet<object>()
  private isClosed = false

  constructor(parts: ThreadsParts) {
    this.parts = parts
    this.canStart = parts.startThread !== undefined

    const affordable = Math.round((parts.memoryBytes ?? Infinity) / memoryPerThread)
    this.queryThreadsMax = Math.min(8, Math.max(2, affordable))
  }

  /** Returns undefined if that is not possible. */
  async start(): Promise<SqlThread | undefined> {
    const { startThread } = this.parts
    if (startThread === undefined || !this.canStart) return undefined

    try {
      const thread = await startThread()
      this.threads.add(thread)
      if (this.isClosed) thread.stop()
      return thread.isAlive ? thread : undefined
    } catch (error) {
      this.noteFailedStart(error)
      return undefined
    }
  }

  /** Warns the first time, and starts no further thread. */
  noteFailedStart(error: unknown): void {
    const problem = `slow statements will block this member, because it cannot start a thread: ${messageOf(error)}`
    if (this.canStart) this.parts.log?.warn(problem, { error })

    this.canStart = false
  }

  /** Whether the thread's statement has passed the time limit, as of the last `review`. */
  isOverdue({ statement }: SqlThread): boolean {
    return statement !== undefined && this.overdue.has(statement)
  }

  /** Call it periodically. */
  review(): void {
    const { statementTimeLimit, log } = this.parts

    for (const thread of this.threads) {
      const { statement } = thread
      if (statement === undefined && !thread.isAlive) this.threads.delete(thread)
      if (statement === undefined || this.isOverdue(thread)) continue
      if (performance.now() - statement.since < statementTimeLimit) continue

      this.overdue.add(statement)
      log?.warn(
        `a statement has run for more than ${statementTimeLimit} ms, and cannot be interrupted: if it never ends, ` +
          'kill this process with SIGKILL. If it is meant to take that long, raise `statementTimeLimit`',
        { sql: withoutLiterals(statement.sql) },
      )
    }
  }

  /** The threads' connections must be closed. */
  close(): void {
    this.isClosed = true
    this.canStart = false
    for (const thread of this.threads) thread.stop()
  }
}
