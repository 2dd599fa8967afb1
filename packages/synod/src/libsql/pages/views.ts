import { Rejected } from '../../core/index.ts'
import { ViewEnded, type QueryOnThread } from '../sql/contract.ts'
import type { SqlSession } from '../sql/session.ts'
import type { Frames, Hold } from './frames/frames.ts'
import type { QueryState } from './sql/query-state.ts'
import type { SqlThread } from './threads/sql-thread.ts'

/** One state of the database, which queries can see although later commits follow it. It needs no connection of its own. */
export interface View extends QueryState {
  readonly session: SqlSession
  /** Whether it belongs to a read transaction, whose program may keep it open. */
  readonly isTransaction: boolean
  readonly openedAt: number
  /** Why it serves no further query. */
  endReason?: string
  /** Set if it has ended because of its query, which must therefore not start again on another view. */
  failure?: Rejected
  /** Set while its query waits for a thread, or runs there. The view ends at that time. */
  deadline?: { readonly at: number; readonly reason: string } | undefined
}

export function checkOpen({ endReason, failure }: View): void {
  if (endReason !== undefined) throw failure ?? new ViewEnded(endReason)
}

/** The views that are open. Each has a hold, so that no checkpoint overwrites its pages. */
export class Views {
  private readonly frames: Frames
  private readonly ended: (view: View) => void
  /** A view that has ended stays here for as long as its query runs. */
  private readonly holds = new Map<View, Hold>()
  /** The thread of each query that is running. */
  private readonly threads = new Map<View, SqlThread>()

  /** `ended` is called once for each view. */
  constructor(frames: Frames, ended: (view: View) => void) {
    this.frames = frames
    this.ended = ended
  }

  /** The view's state must be the applied one or a pending one, as of this moment. */
  add(view: View): void {
    this.holds.set(view, this.frames.hold(view.reading.view))
  }

  /** Calls `query`, which reads the view on this thread. If the view ends meanwhile, the query is stopped. */
  async whileReading<Result>(view: View, thread: SqlThread, query: () => Promise<Result> | Result): Promise<Result> {
    this.threads.set(view, thread)
    try {
      const result = await query()

      // The thread may have finished before it saw the request, but the operator is told that the query was stopped.
      if (view.failure !== undefined) throw view.failure
      return result
    } finally {
      this.threads.delete(view)
      if (view.endReason !== undefined) this.release(view)
    }
  }

  /** The queries that are running, and have not been told to stop. */
  get queries(): QueryOnThread[] {
    return [...this.threads].flatMap(([view, { statement }]) => {
      if (statement === undefined || view.endReason !== undefined) return []

      const stop = (reason: Rejected): void => this.stop(view, reason)
      return { owner: view, sql: statement.sql, ms: performance.now() - statement.since, stop }
    })
  }

  end(view: View, reason: string): void {
    if (view.endReason !== undefined) return
    view.endReason = reason
    this.ended(view)

    const thread = this.threads.get(view)
    if (thread === undefined) this.release(view)
    else thread.interrupt()
  }

  /** Like `end`, but the view's query fails with this error for good. */
  stop(view: View, failure: Rejected): void {
    if (view.endReason === undefined) view.failure = failure
    this.end(view, failure.message)
  }

  stopOverdue(now: number): void {
    for (const view of this.holds.keys()) {
      const { deadline } = view
      if (deadline !== undefined && now >= deadline.at)
        this.stop(view, new Rejected(deadline.reason, { code: 'too-slow' }))
    }
  }

  endWhere(isEnded: (view: View) => boolean, reason: string): void {
    for (const view of this.holds.keys()) if (isEnded(view)) this.end(view, reason)
  }

  /** Ends all views at once. The threads must be stopped, so that no result of theirs counts. */
  close(reason: string): void {
    this.endWhere(() => true, reason)
    for (const view of this.holds.keys()) this.release(view)
  }

  private release(view: View): void {
    const hold = this.holds.get(view)
    this.holds.delete(view)
    if (hold !== undefined) this.frames.release(hold)
  }
}
