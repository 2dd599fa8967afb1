import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { startInterval } from 'synod/internal/runtime'
import { refuse } from '../failures.ts'
import { noLeader } from '../statuses.ts'
import type { LeaderPresence } from './leader-presence.ts'

/**
 * Calls are ended after this many failed checks in a row. The checks are one election timeout apart, so an ordinary
 * election is over before that.
 */
const checksMax = 3

/** A call that stays open while it waits for new entries. */
export interface WaitingCall {
  readonly isOver: boolean
  /**
   * Whether the client sent the `hasleader` metadata, which asks that the call end when there is no leader. Other calls
   * keep waiting without a leader, and end only if this member cannot apply entries.
   */
  readonly requiresLeader: boolean
  /** Whether the call renews leases. It then stays open for as long as this member can do that. */
  readonly renewsLeases?: boolean
  /** Ends the call with "no leader", so that the client tries another member. */
  abort(reason: string | undefined): void
}

/** Presents a stream whose client has sent `hasleader` as a `WaitingCall`. */
export function waitingStream(call: Streaming, handler: StreamHandler, renewsLeases: boolean): WaitingCall {
  return {
    get isOver() {
      return call.isOver
    },
    requiresLeader: true,
    renewsLeases,
    abort: (reason) => {
      refuse(call, noLeader, reason)
      handler.cancelled?.()
    },
  }
}

/**
 * Ends waiting calls, such as watches and locks, when this member has had no leader, or could not apply entries, for a
 * while. Their clients can then move to another member. The timer runs only while there are such calls.
 */
export class LeaderLoss {
  /**
   * A set that is shared with the member's storage. While it is not empty, the disk is synced off the main thread. This
   * object adds itself while it has calls, so that its checks run even if the disk hangs.
   */
  readonly needResponsiveness: Set<object>
  private readonly leader: LeaderPresence
  private readonly intervalMs: number
  private readonly calls = new Set<WaitingCall>()
  private timer: NodeJS.Timeout | undefined
  private failedChecks = 0

  constructor(leader: LeaderPresence, intervalMs: number, needResponsiveness: Set<object>) {
    this.leader = leader
    this.intervalMs = intervalMs
    this.needResponsiveness = needResponsiveness
  }

  /** Watches a call until it is over, or has been aborted. */
  watch(call: WaitingCall): void {
    this.calls.add(call)
    this.needResponsiveness.add(this)
    this.timer ??= startInterval(() => this.check(), this.intervalMs)
  }

  private check(): void {
    // A member is not serving if it has no leader, or if it cannot apply entries. Only in the second case is there a
    // `problem`, which gives the reason.
    const { isServing, servesRenewals, problem } = this.leader
    this.failedChecks = isServing ? 0 : this.failedChecks + 1

    for (const call of this.calls) {
      if (call.isOver) {
        this.calls.delete(call)
        continue
      }

      if (call.renewsLeases === true && servesRenewals) continue

      const mustAbort = this.failedChecks >= checksMax && (call.requiresLeader || problem !== undefined)
      if (mustAbort) {
        this.calls.delete(call)
        call.abort(problem)
      }
    }

    if (this.calls.size === 0) this.stop()
  }

  stop(): void {
    this.needResponsiveness.delete(this)
    clearInterval(this.timer)
    this.timer = undefined
    this.failedChecks = 0
  }
}
