import { Watches } from 'synod/internal/store'
import type { Interval, Store, StoreObserver } from 'synod/internal/store'

/** Describes a client's watch for the load report. */
export interface OpenWatch {
  /** The client's address and port. */
  readonly peer: string
  readonly user: string | undefined
  readonly method: string
  readonly keys: Interval
}

/** A client's Watch stream, which may carry many watches. */
interface OpenStream {
  /** Responds to a pending progress request, if that is possible now. */
  answerProgressRequest(): void
  /** Called when permissions change or authentication is enabled. Cancels watches that are no longer allowed. */
  usersChanged(): void
  openWatches(): Iterable<OpenWatch>
  stop(): void
}

/** A lock or election call that waits for keys to change. */
interface WaitingCall {
  usersChanged?(): void
  stop(): void
}

/**
 * Holds the watches of a member's clients. Events are not delivered while a write is applied, but in later ticks of the
 * event loop, which this class schedules.
 */
export class MemberWatches implements StoreObserver {
  /** The store's index of all watches. It calls back when it has events to deliver. */
  readonly watches: Watches
  // Streams and waiting calls add themselves to these sets, to hear when permissions change or the member stops.
  readonly streams: Set<OpenStream> = new Set()
  readonly waiting: Set<WaitingCall> = new Set()
  private isScheduled = false
  private haveUsersChanged = false
  isStopped = false

  constructor(store: Store) {
    this.watches = new Watches(store, () => this.schedule())
  }

  /**
   * Called by the store when permissions change. The watches need not be checked at once: only `work` delivers events,
   * and it checks them first, so no user receives an event after losing the permission.
   */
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

  /** Delivers one batch of events. The next batch waits for a later tick, so that requests and writes can run. */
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
