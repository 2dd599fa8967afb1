import { assert, Rejected, type Milliseconds } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'state' | 'status' | 'timers' | 'options' | 'counters' | 'syncTimes'>

/** A part that tracks one kind of request from its arrival to its response. */
export interface RequestTracker {
  /** Number of requests that wait for a response. */
  readonly outstanding: number
  /**
   * Resends what the links may have dropped, and fails the requests whose deadline is `expired` or earlier. Returns
   * true to be called again.
   */
  repeat(now: Milliseconds, expired: Milliseconds): boolean
  leaderChanged?(): void
  /** Fails all requests, because none can complete any more. */
  stop(): void
}

/**
 * The handling that writes, reads and membership changes share: whether the member accepts new requests, the timer for
 * retries and timeouts, and failing them all when the member ends. Each kind has its own `RequestTracker`.
 */
export class Requests {
  private readonly core: Core
  private readonly trackers: RequestTracker[] = []
  /** The callbacks of `rejectLater`. */
  private readonly rejections: (() => void)[] = []

  constructor(core: Core) {
    this.core = core
    // Every alarm ends in a flush, which sends the requests that were waiting for this time.
    core.timers.on('departure', () => undefined)

    core.timers.on('repeat', (now) => {
      // Requests get more time while the disks are slow.
      const expired = now - core.syncTimes.extraPatience
      const haveRequestsLeft = this.trackers.map((tracker) => tracker.repeat(now, expired))
      if (haveRequestsLeft.includes(true)) this.scheduleRepeat()
    })
  }

  /** Registers a tracker, and returns it. */
  track<Tracker extends RequestTracker>(tracker: Tracker): Tracker {
    this.trackers.push(tracker)
    return tracker
  }

  get areOutstanding(): boolean {
    return this.trackers.some(({ outstanding }) => outstanding > 0)
  }

  scheduleRepeat(): void {
    this.core.timers.ensure('repeat', this.core.options.retry)
  }

  /** Returns why the member accepts no new requests, or undefined if it does. */
  unavailable(): Rejected | undefined {
    const { lifecycle } = this.core.state
    const { type } = lifecycle
    if (type === 'running' || type === 'joining' || type === 'opening') return undefined

    const isRemoved = type === 'removed' || (type === 'halted' && lifecycle.reason.code === 'removed')
    const message = isRemoved ? 'this member was removed from the cluster' : 'the member is stopping'
    return new Rejected(message, { code: 'stopping' })
  }

  /** A rejection is delivered at the end of the tick, never inside the call that made the request. */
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
