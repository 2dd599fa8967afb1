import { Probe } from 'synod/internal/store'
import { startInterval } from 'synod/internal/runtime'
import type { LocalMember } from '../local-member.ts'
import { cannotApplyError } from '../../proto/status-errors.ts'

/** How many ticks a committed probe stays valid. */
const ticksTrusted = 3

/** A call that reports changes of `isServing` to its client. */
export interface PresenceWatcher {
  /** Called at every tick. */
  poll(): void
  stop(): void
}

/**
 * Tracks whether this member has a leader and applies its entries, for health checks and for clients that require a
 * leader.
 *
 * A PBFT replica that has requested the next view has no primary until f others join it, which may never happen.
 * Meanwhile the others still order its requests, and it learns their decisions. So it sends probes, and counts as
 * having a leader while they commit. If it was the primary, the probe makes the others join the view change.
 */
export class LeaderPresence {
  readonly watchers: Set<PresenceWatcher> = new Set()
  private readonly member: LocalMember
  private readonly intervalMs: number
  private readonly probe: Probe
  private timer: NodeJS.Timeout | undefined
  /** The ticks since a probe last committed. */
  private ticksSinceProbe = Infinity

  constructor(member: LocalMember, intervalMs: number) {
    this.intervalMs = intervalMs
    this.member = member
    this.probe = new Probe(member)
  }

  get isPresent(): boolean {
    return this.member.replica.status.leader !== undefined || this.ticksSinceProbe < ticksTrusted
  }

  /** Why this member cannot apply new entries, apart from a missing leader. */
  get problem(): string | undefined {
    const { problem } = this.member.replica
    return problem === undefined ? undefined : cannotApplyError + problem
  }

  /** A leader is of no use to clients if its entries are not applied here. */
  get isServing(): boolean {
    return this.isPresent && this.member.replica.problem === undefined
  }

  start(): void {
    this.timer = startInterval(() => {
      if (this.member.faultModel.isByzantine) this.tick()
      for (const watcher of this.watchers) watcher.poll()
    }, this.intervalMs)
  }

  stop(): void {
    clearInterval(this.timer)
    for (const watcher of this.watchers) watcher.stop()
  }

  /** Sends a probe if this PBFT replica has no primary. */
  tick(): void {
    this.ticksSinceProbe++

    const { leader, repairing } = this.member.replica.status
    // A repair ends with a request for the next view.
    if (leader !== undefined && !repairing) return
    this.probe.send(() => {
      this.ticksSinceProbe = 0
    })
  }
}
