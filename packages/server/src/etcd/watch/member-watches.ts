import { Watches } from 'synod/internal/store'
import type { Interval, Store, StoreObserver } from 'synod/internal/store'

export interface OpenWatch {
  /** The client's address and port. */
  readonly peer: string
  readonly user: string | undefined
  readonly method: string
  readonly keys: Interval
}

/** A stream of watches. */
interface OpenStream {
  /** Responds to a pending progress request, if that is possible now. */
  answerProgressRequest(): void
  /** Called when permissions change or authentication is enabled. Cancels watches that are no longer allowed. */
  usersChanged(): void
  openWatches(): Iterable<OpenWatch>
  stop(): void
}

/** Holds the watches of a member's clients, and schedules the ticks in which their events are delivered. */
export class MemberWatches implements StoreObserver {
  readonly watches: Watches
  readonly streams: Set<OpenStream> = new Set()
  /** Lock and election calls that wait for changes. Like the streams, they are ended when the member stops. */
  readonly waiting: Set<Pick<OpenStream, 'stop'> & Partial<Pick<OpenStream, 'usersChanged'>>> = new Set()
  private isScheduled = false
  private haveUsersChanged = false
  isStopped = false

  constructor(store: Store) {
    this.watches = new Watches(store, () => this.schedule())
  }

  /** Called by the store. Deferring the check is safe: only `work` delivers events, and it checks permissions first. */
  usersChanged(): void {
    this.haveUsersChanged = true
    this.schedule()
  }

  /** Called by the store after a snapshot was installed, which may have other permissions. */
  restored(): void {
    this.usersChanged()
  }

  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    setImmediate(() => this.work())
  }

  /** Does one step, then yields to requests and committed writes. */
  private work(): void {
    this.isScheduled = false

    if (this.haveUsersChanged) {
      this.haveUsersChanged = false
      for (const call of [...this.streams, ...this.waiting]) call.usersChanged?.()
    }

    const hasMore = this.watches.work()
    for (const stream of this.streams) stream.answerProgressRequest()
    if (hasMore) this.schedule()
  }

  /** Ends all streams, which would otherwise keep this member from stopping. Clients resume on another member. */
  stop(): void {
    this.isStopped = true
    for (const call of [...this.streams, ...this.waiting]) call.stop()
  }
}
