import { withResolvers, type Resolvers } from '../../platform/with-resolvers.ts'
import type { SessionState, SqlSession } from '../sql/session.ts'
import type { IndexHeader } from './file/wal-index.ts'

/** One state of the database, which queries can see although later commits follow it. It needs no connection of its own. */
export interface View {
  /** A checkpoint replaces it, if the view shows the newest commit. */
  header: IndexHeader
  readonly schemaId: number
  readonly session: SqlSession
  readonly settings: SessionState['settings']
  readonly hasForeignKeys: boolean
  /** Whether it belongs to a read transaction, whose program may keep it open. */
  readonly isTransaction: boolean
  readonly openedAt: number
  /** Whether one of its queries is running on a thread. */
  isRunning: boolean
  /** Whether one of its queries has needed the client's own connection. */
  hasUsedConnection?: boolean
  /** Why it serves no further query. */
  endReason?: string
}

/** The views that are open. Their commits must stay in the WAL, so they are in the way of checkpoints. */
export class Views {
  /** Set during a checkpoint. No query on a view of this commit may begin on a thread. */
  heldHeader: IndexHeader | undefined
  /** In the order in which they were opened. */
  private readonly open = new Set<View>()
  private change: Resolvers<void> | undefined
  private readonly ended: (view: View) => void

  /** `ended` is called once for each view. */
  constructor(ended: (view: View) => void) {
    this.ended = ended
  }

  add(view: View): void {
    this.open.add(view)
  }

  end(view: View, reason: string): void {
    if (this.open.delete(view)) {
      view.endReason = reason
      this.ended(view)
    }
    this.notify()
  }

  /** Returns the oldest view of another commit than this. */
  oldestBefore(newest: IndexHeader): View | undefined {
    for (const view of this.open) if (view.header !== newest) return view
    return undefined
  }

  endWhere(isEnded: (view: View) => boolean, reason: string): void {
    for (const view of this.open) if (isEnded(view)) this.end(view, reason)
  }

  /** Called after a checkpoint. Only the views of the applied state still have their pages. */
  carryOver(before: IndexHeader, after: IndexHeader): void {
    this.endWhere(({ header }) => header !== before, 'this member has had to empty its WAL')
    for (const view of this.open) view.header = after
  }

  /** Resolves when a query that could not begin should try again. */
  get changed(): Promise<void> {
    this.change ??= withResolvers()
    return this.change.promise
  }

  notify(): void {
    this.change?.resolve()
    this.change = undefined
  }
}
