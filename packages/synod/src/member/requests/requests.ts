import { assert, Rejected, type Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'state' | 'status' | 'timers' | 'options' | 'counters' | 'syncTimes'>

/** Tracks one kind of client request, such as reads, from its arrival to its response. */
export interface RequestTracker {
  /** Number of requests that wait for a response. */
  readonly outstanding: number
  /**
   * Called by the retry timer. Resends what the network may have dropped, and fails the requests that have timed out.
   * Returns true if the tracker needs to be called again.
   *
   * `expired` is a point in time: a request has timed out if its deadline is at or before it. It is normally equal to
   * `now`. While the disks are slow it is earlier, which gives the requests more time.
   */
  repeat(now: Milliseconds, expired: Milliseconds): boolean
  leaderChanged?(): void
  /** Fails all requests, because none can complete any more. */
  stop(): void
}

/**
 * What writes, reads and membership changes have in common. This class decides whether the member accepts new requests,
 * runs the timer for retries and timeouts, and fails all requests when the member ends. The details of each kind of
 * request are left to its `RequestTracker`.
 */
export class Requests {
  private readonly core: Core
  private readonly trackers: RequestTracker[] = []
  /** The callbacks that were passed to `rejectLater`, and have not run yet. */
  private readonly rejections: (() => void)[] = []

  constructor(core: Core) {
    this.core = core
    // After any timer has fired, the member sends all requests that are due. So a tracker that wants to send requests
    // later only needs to wake the member at that time. It does so with the timer `departure`, which has no action.
    core.timers.on('departure', () => undefined)
    core.timers.on('repeat', (now) => this.retryAndExpire(now))
  }

  private retryAndExpire(now: Milliseconds): void {
    // While the disks are slow, a request fails only some time after its deadline.
    const expired = now - this.core.syncTimes.extraPatience
    const haveRequestsLeft = this.trackers.map((tracker) => tracker.repeat(now, expired))
    if (haveRequestsLeft.includes(true)) this.scheduleRepeat()
  }

  /** Registers a tracker, and returns it. */
  track<Tracker extends RequestTracker>(tracker: Tracker): Tracker {
    this.trackers.push(tracker)
    return tracker
  }

  get areOutstanding(): boolean {
    return this.trackers.some(({ outstanding }) => outstanding > 0)
  }

  /** Starts the retry timer, unless it is already running. */
  scheduleRepeat(): void {
    this.core.timers.ensure('repeat', this.core.options.retry)
  }

  /** Returns why the member accepts no new requests, or undefined if it does. */
  unavailable(): Rejected | undefined {
    const { lifecycle } = this.core.state
    const { type } = lifecycle
    // A member that is still starting accepts requests too. They wait until its engine runs.
    if (type === 'running' || type === 'joining' || type === 'opening') return undefined

    const isRemoved = type === 'removed' || (type === 'halted' && lifecycle.reason.code === 'removed')
    const message = isRemoved ? 'this member was removed from the cluster' : 'the member is stopping'
    return new Rejected(message, { code: 'stopping' })
  }

  /**
   * Queues a rejection for `deliverRejections`, which runs at the end of the current turn of the event loop. A client
   * must never get its response inside the call that made the request.
   */
  rejectLater(reject: () => void): void {
    this.rejections.push(reject)
  }

  deliverRejections(): void {
    if (this.rejections.length === 0) return

    for (const reject of this.rejections.splice(0)) reject()
  }

  leaderChanged(): void {
    this.core.counters.leaderChanged(this.core.status)
    for (const tracker of this.trackers) tracker.leaderChanged?.()
  }

  failAll(): void {
    assert(!this.core.state.runsEngine, 'requests are given up only when they cannot complete')
    for (const tracker of this.trackers) tracker.stop()
  }
}
