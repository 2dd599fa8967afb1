/**
 * Threads for SQL in simulated time. The simulator blocks while a statement really runs, at the beginning or at the end
 * of the time that it is said to take, so a seed repeats its run.
 *
 * @module
 */
import { assert } from 'synod/internal/core'
import { withResolvers } from '../../../../packages/synod/src/platform/with-resolvers.ts'
import type { SqlValue } from '../../../../packages/synod/src/sqlite/database.ts'
import type { Extensions } from '../../../../packages/synod/src/sqlite/extensions.ts'
import { nodeSqlite } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import {
  LocalDatabase,
  type Database,
  type NativeStatement,
} from '../../../../packages/synod/src/libsql/pages/sql/database.ts'
import type { SqlThread } from '../../../../packages/synod/src/libsql/pages/threads/sql-thread.ts'

/** How long one statement takes. */
export interface StatementTiming {
  readonly milliseconds: number
  /** Whether SQLite has done its work, which may include a commit, long before the member learns of that. */
  readonly runsFirst: boolean
}

export interface ThreadsWorld {
  sleep(milliseconds: number): Promise<void>
  /** Called once whenever a statement, a slow preparation or a commit begins on a thread. */
  timingOf(sql: string): StatementTiming
}

/** Opens a connection whose statements take their time on this thread. */
export type Connect = (thread: SimulatedThread, ...parameters: Parameters<SqlThread['connect']>) => Database

const startMs = 5

const connectLocally: Connect = (thread, path, options) => new ThreadDatabase(path, options, thread)

export function simulatedThreads(
  world: ThreadsWorld,
  connect: Connect = connectLocally,
): () => Promise<SimulatedThread> {
  return async () => {
    await world.sleep(startMs)
    return new SimulatedThread(world, connect)
  }
}

export class SimulatedThread implements SqlThread {
  isAlive = true
  statement: SqlThread['statement']
  private readonly world: ThreadsWorld
  private readonly open: Connect
  private dueWork: (() => void) | undefined
  /** The requests that have arrived during the statement. */
  private readonly postponed: (() => void)[] = []

  constructor(world: ThreadsWorld, open: Connect) {
    this.world = world
    this.open = open
  }

  connect(path: string, options: object, extensions: Extensions): Database {
    this.checkIdle()
    return this.open(this, path, options, extensions)
  }

  /** A real thread can take no request while a statement runs. */
  checkIdle(): void {
    assert(this.isAlive && this.statement === undefined, 'the thread is idle')
  }

  /** Calls `work` as the statement `sql`, and settles like it once the statement's time has passed. */
  async run<Result>(sql: string, work: () => Result): Promise<Awaited<Result>> {
    this.checkIdle()
    const { milliseconds, runsFirst } = this.world.timingOf(sql)

    // Only the warning about a statement's real time reads `since`, and a simulated storage gives none.
    this.statement = { sql, since: 0 }

    const { promise: outcome, resolve, reject } = withResolvers<Result>()
    const settled = Promise.allSettled([outcome])
    this.dueWork = () => {
      try {
        resolve(work())
      } catch (error) {
        reject(error)
      }
    }

    if (runsFirst) this.doDueWork()
    await this.world.sleep(milliseconds)
    this.doDueWork()

    await settled
    this.becomeIdle()
    return await outcome
  }

  /** Calls `action` once the statement has ended, or now if there is none. */
  whenIdle(action: () => void): void {
    if (this.statement === undefined) action()
    else this.postponed.push(action)
  }

  private becomeIdle(): void {
    this.statement = undefined
    for (const action of this.postponed.splice(0)) action()
  }

  /** Lets SQLite run the statement now, unless it has already. */
  doDueWork(): void {
    const { dueWork } = this
    this.dueWork = undefined
    dueWork?.()
  }

  /** Also serves the requests behind the statement. The member learns of its end only when its time has passed. */
  hurry(): void {
    this.doDueWork()
    for (const action of this.postponed.splice(0)) action()
  }

  stop(): void {
    this.isAlive = false
  }

  /** Ends the thread together with its statement, as the end of its process does. */
  kill(): void {
    this.stop()
    this.dueWork = undefined
    this.becomeIdle()
  }
}

/** Unlike a connection on a real thread, it takes its time and random numbers from the transaction's inputs. */
class ThreadDatabase extends LocalDatabase {
  private readonly thread: SimulatedThread

  constructor(path: string, options: object, thread: SimulatedThread) {
    super(new (nodeSqlite().DatabaseSync)(path, options))
    this.thread = thread
  }

  override get isTransaction(): boolean {
    return this.isOpen && super.isTransaction
  }

  /** A real thread closes a connection only after its statement has ended. */
  override close(): void {
    this.thread.doDueWork()
    super.close()
  }

  override exec(sql: string): void {
    this.thread.checkIdle()
    super.exec(sql)
  }

  override rows(sql: string): SqlValue[][] {
    this.thread.checkIdle()
    return super.rows(sql)
  }

  override prepare(sql: string): NativeStatement {
    this.thread.checkIdle()
    return this.prepareForThread(sql)
  }

  override async prepareSlow(sql: string): Promise<NativeStatement> {
    return this.thread.run(sql, () => this.prepareForThread(sql))
  }

  private prepareForThread(sql: string): NativeStatement {
    const { thread } = this

    const native = super.prepare(sql)
    return {
      ...native,
      all: async (parameters, limit) => thread.run(sql, () => native.all(parameters, limit)),
      run: async (parameters) => thread.run(sql, () => native.run(parameters)),
    }
  }

  override async commit(): Promise<unknown> {
    const sql = 'COMMIT'
    return this.thread.run(sql, () => super.rows(sql))
  }
}
