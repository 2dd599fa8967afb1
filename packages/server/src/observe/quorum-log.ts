import type { Logger, NodeId } from 'synod/internal/core'
import type { Needs } from '../etcd/parts.ts'
import type { Reachability } from './reachability.ts'

/** A missing quorum is logged only after this many election timeouts, within which an election normally ends. */
const timeoutsUntilWarning = 3
const reminderMs = 30_000

/** Logs a warning, with reminders, while this member has no quorum, and one line when the quorum is back. */
export class QuorumLog {
  private readonly etcd: Needs<'config' | 'member' | 'leader'>
  private readonly reachability: Reachability
  /** Returns the name by which the log refers to a member. */
  private readonly titleOf: (id: NodeId) => string
  /** Set while there is no quorum. `began` is when it was lost, and `warned` is the time of the latest warning. */
  private outage: { readonly began: number; warned: number | undefined } | undefined

  constructor(etcd: QuorumLog['etcd'], reachability: Reachability, titleOf: (id: NodeId) => string) {
    this.etcd = etcd
    this.reachability = reachability
    this.titleOf = titleOf
  }

  /** Call this several times a second. `now` is monotonic, in milliseconds. */
  check(log: Logger, now: number): void {
    const { member, config } = this.etcd
    const { voters } = member.replica.status.membership
    const { isByzantine } = member.faultModel
    const hasLeader = this.etcd.leader.isPresent

    // With Raft and Paxos, a leader that loses its quorum steps down, so having a leader proves that there is a quorum.
    // A PBFT primary stays in place without one. Where a leader is no proof, count the connected voters.
    const leaderProvesQuorum = hasLeader && !isByzantine
    const isCutOff = !leaderProvesQuorum && !this.reachability.isQuorumConnected()

    // The only voter of a cluster is a quorum by itself.
    const hasQuorum = voters.length <= 1 || (hasLeader && !isCutOff)
    if (hasQuorum) {
      // An outage that was too short for a warning ends without a message too.
      if (this.outage?.warned !== undefined) log.info(`quorum restored after ${seconds(now - this.outage.began)}`)
      this.outage = undefined
      return
    }

    this.outage ??= { began: now, warned: undefined }
    const { began, warned } = this.outage
    const due = warned === undefined ? began + timeoutsUntilWarning * config.electionTimeout : warned + reminderMs
    if (now < due) return
    this.outage.warned = now

    const missing = voters.filter((id) => !this.reachability.isConnected(id)).map((id) => this.titleOf(id))
    const noLeader = isByzantine ? 'the view change has not finished' : 'no leader has been elected'
    const why = isCutOff ? `cannot reach ${missing.join(', ')}` : noLeader
    log.warn(`no quorum for ${seconds(now - began)}: ${why}. Writes and linearizable reads fail on this member`)
  }
}

/** Formats a duration for the log, as in "1.2 s". */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
