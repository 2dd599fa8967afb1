import { Probe } from 'synod/internal/store'
import { startInterval } from 'synod/internal/runtime'
import type { LocalMember } from '../local-member.ts'
import { cannotApplyError } from '../../proto/status-errors.ts'

/** After a probe has committed, the member counts as having a leader for this many ticks. */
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
 * With Raft and Paxos, that follows from the replica's status. PBFT needs more. A replica that has asked to replace the
 * primary (a view change) names no leader until f other replicas ask too, which may never happen. Meanwhile the others
 * still order its requests, and it learns their decisions. So it proposes empty operations, called probes, and counts
 * as having a leader while they commit. If it was the primary itself, a probe makes the others join the view change.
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

  /** Sends a probe if this PBFT replica has no primary, or is repairing its data. */
  tick(): void {
    this.ticksSinceProbe++

    const { leader, repairing } = this.member.replica.status
    // A replica asks for a view change at the end of its repair, and so will need a recent probe then.
    if (leader !== undefined && !repairing) return
    this.probe.send(() => {
      this.ticksSinceProbe = 0
    })
  }
}
