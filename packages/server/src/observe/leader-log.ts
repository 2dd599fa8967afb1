import type { Logger, NodeId } from 'synod/internal/core'
import type { Needs } from '../etcd/parts.ts'
import { QuorumLog, seconds } from './quorum-log.ts'
import { Reachability, type Connections } from './reachability.ts'

/** The shortest gap between checks that counts as a pause of the process. It is several times their usual interval. */
const shortestPauseMs = 300

/**
 * Logs elections with their probable cause, and has `QuorumLog` report the loss of the quorum. `EventLog` calls `check`
 * several times a second.
 *
 * It serves all engines. Raft and Multi-Paxos elect a leader for a term. PBFT, the Byzantine engine, has no elections:
 * its members take turns as the "primary" of a "view". The messages use the words of the engine that is running.
 */
export class LeaderLog {
  private readonly etcd: Needs<'config' | 'member' | 'leader' | 'peers'>
  private readonly reachability: Reachability
  private readonly quorumLog: QuorumLog
  /** Returns the name by which the log refers to a member. */
  private readonly titleOf: (id: NodeId) => string
  /** The leader at the last check, or undefined if there was none. */
  private leaderAtLastCheck: NodeId | undefined
  /** The most recent leader and its term. This stays set while there is no leader, to recognize one that returns. */
  private lastElected: { readonly leader: NodeId; readonly term: number } | undefined
  /** Why the last leader was lost, until the next one is known. */
  private lossCause: string | undefined
  private lastCheckAt: number | undefined
  /** The last pause of this process that lasted at least an election timeout: how long it was, and when it ended. */
  private lastPause = { ms: 0, ended: -Infinity }

  constructor(etcd: LeaderLog['etcd'], connections: Connections, titleOf: (id: NodeId) => string) {
    this.etcd = etcd
    this.reachability = new Reachability(etcd, connections)
    this.quorumLog = new QuorumLog(etcd, this.reachability, titleOf)
    this.titleOf = titleOf
  }

  /** `now` is monotonic, in milliseconds. */
  check(log: Logger, now: number): void {
    // A long gap between two checks means that this process did not run.
    const gap = now - (this.lastCheckAt ?? now)
    this.lastCheckAt = now
    if (gap >= Math.max(shortestPauseMs, this.etcd.config.electionTimeout)) this.lastPause = { ms: gap, ended: now }

    const { leader, term } = this.etcd.member.replica.status
    const hasChanged = leader !== this.leaderAtLastCheck || (leader !== undefined && term !== this.lastElected?.term)
    if (hasChanged) this.logChange(log, now)
    this.quorumLog.check(log, now)
  }

  private logChange(log: Logger, now: number): void {
    const { leader, term } = this.etcd.member.replica.status
    const previous = this.leaderAtLastCheck
    // A leader is usually lost at one check, and its successor appears at a later one. Both lines give the same cause.
    const cause = previous === undefined ? this.lossCause : this.causeOfLoss(previous, now)
    // The engine's vocabulary: "leader" and "term", or "primary" and "view".
    const words = this.etcd.member.faultModel.terms
    const fields = { [words.leader]: leader ?? previous, [words.term]: term }

    if (leader !== undefined) {
      const title = `${words.leader} ${this.titleOf(leader)}`
      const isBack = leader === this.lastElected?.leader && term === this.lastElected.term
      if (isBack) {
        log.info(`${this.hasElections ? 'elected ' : ''}${title} is back, still in ${words.term} ${term}`, fields)
      } else {
        log.info(`${this.hasElections ? 'elected' : 'new'} ${title} in ${words.term} ${term}`, { ...fields, cause })
      }
    } else if (previous !== undefined) {
      log.info(`lost ${words.leader} ${this.titleOf(previous)}`, { ...fields, cause })
    }

    this.leaderAtLastCheck = leader
    if (leader !== undefined) this.lastElected = { leader, term }
    this.lossCause = cause
  }

  /** False for PBFT, whose primary is not elected: the members take turns. */
  private get hasElections(): boolean {
    return !this.etcd.member.faultModel.isByzantine
  }

  /**
   * Guesses why `previous` is no longer the leader. The engines do not say why, so this reports what the member can
   * see.
   */
  private causeOfLoss(previous: NodeId, now: number): string {
    const { member, config, peers } = this.etcd
    const title = this.titleOf(previous)
    if (!member.replica.status.membership.voters.includes(previous)) return `${title} is no longer a voter`

    // If this process has just been paused, it has missed heartbeats, and the other members may be fine.
    const wasPaused = now - this.lastPause.ended < 2 * config.electionTimeout
    const pause = `this process did not run for ${seconds(this.lastPause.ms)}`
    if (!this.reachability.isConnected(previous))
      return `the connection to ${title} was lost${wasPaused ? `, and ${pause}` : ''}`
    if (wasPaused) return pause

    // A leader steps down if its followers are silent, and followers give up on a silent leader.
    if (previous === member.identity.self) {
      if (!this.reachability.isQuorumResponding()) return `${title} did not hear from a quorum`
    } else if (this.reachability.isSilent(previous)) {
      return `${title} was silent for ${seconds(peers?.silence(previous) ?? 0)}`
    }

    if (this.hasElections) return `${title} is reachable, but handed over leadership or was replaced`
    // With PBFT, a member has no primary from when it asks for a new view until a quorum has joined that view.
    if (member.replica.status.leader === undefined) return `${title} is reachable, but this member asked for a new view`
    return `${title} is reachable, but a view change replaced it`
  }
}
