import { isHealthy } from 'synod/internal/member'
import { Probe } from 'synod/internal/store'
import { startInterval } from 'synod/internal/runtime'
import type { LocalMember } from '../local-member.ts'
import { cannotApplyError } from '../../proto/status-errors.ts'

/** After a probe has committed, the member counts as having a leader for this many ticks of the timer. */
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
 * With Raft and Paxos, the replica's status simply says so. With PBFT, the status can be too pessimistic. A replica
 * that has asked to replace the leader (a "view change") names no leader until enough other replicas ask too, which may
 * never happen. Meanwhile the others still order its requests and it learns their decisions, so it can serve clients.
 *
 * To find that out, such a replica proposes empty operations, called probes, and counts as having a leader while they
 * commit. If the replica was the leader itself, a probe also makes the others join the view change.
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

  /** Whether this member knows a leader, or a recent probe has shown that there is one. */
  get isPresent(): boolean {
    return this.member.replica.status.leader !== undefined || this.ticksSinceProbe < ticksTrusted
  }

  /** Why this member cannot apply new entries, apart from a missing leader. */
  get problem(): string | undefined {
    const { problem } = this.member.replica
    return problem === undefined ? undefined : cannotApplyError + problem
  }

  /** Whether there is a leader, and this member can apply its entries. Otherwise the leader is of no use to clients. */
  get isServing(): boolean {
    return this.isPresent && this.member.replica.problem === undefined
  }

  /**
   * Whether this member can renew leases as well as any other. A renewal needs neither this member's disk nor its store,
   * so it is enough to be in touch with the leader. Refusing it would only cost the client its lease.
   */
  get servesRenewals(): boolean {
    if (this.isServing) return true

    const { member } = this
    if (!this.isPresent || member.faultModel.isByzantine) return false
    return member.replica.health.own?.isQuorumLost !== true
  }

  /**
   * Whether this member can renew leases, and no other voter is healthy. A holder whose token has expired must then be
   * able to log in here. Otherwise it is better sent to a healthy voter, because a login waits for this member's store.
   */
  get isLastResortForRenewals(): boolean {
    return this.servesRenewals && !this.isAnotherVoterHealthy
  }

  private get isAnotherVoterHealthy(): boolean {
    const { replica, identity } = this.member
    const { learners } = replica.status.membership
    const isOtherVoter = (id: string): boolean => id !== identity.self && !learners.includes(id)
    return replica.health.view().members.some(({ id, condition }) => isOtherVoter(id) && isHealthy(condition))
  }

  start(): void {
    this.timer = startInterval(() => {
      if (this.member.faultModel.isByzantine) this.probeIfNeeded()
      for (const watcher of this.watchers) watcher.poll()
    }, this.intervalMs)
  }

  stop(): void {
    clearInterval(this.timer)
    for (const watcher of this.watchers) watcher.stop()
  }

  /** Called at each tick under PBFT. Sends a probe if this replica names no leader, or is repairing its data. */
  probeIfNeeded(): void {
    this.ticksSinceProbe++

    const { leader, repairing } = this.member.replica.status
    // When a repair ends, the replica asks for a view change, and stops naming a leader. Without a probe from just
    // before that moment, it would count as having no leader until its next probe commits.
    const needsProbe = leader === undefined || repairing
    if (!needsProbe) return

    this.probe.send(() => {
      this.ticksSinceProbe = 0
    })
  }
}
