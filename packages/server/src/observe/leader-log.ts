import type { Logger, NodeId } from 'synod/internal/core'
import { spareVoters } from 'synod/internal/member'
import type { PeerTraffic } from 'synod/internal/runtime'
import type { Needs } from '../etcd/parts.ts'

/** A missing quorum is logged only after this many election timeouts, within which an election normally ends. */
const timeoutsUntilWarning = 3
const reminderMs = 30_000
/** The shortest gap between checks that counts as a pause of the process. It is several times their usual interval. */
const shortestPauseMs = 300

export type Connections = ReadonlyMap<NodeId, Pick<PeerTraffic, 'connected'>>

/**
 * Logs elections with their probable cause, and the loss and return of the quorum. `EventLog` calls `check` several
 * times a second. The words for leader and term come from the engine: PBFT has a primary and a view.
 */
export class LeaderLog {
  private readonly etcd: Needs<'config' | 'member' | 'leader' | 'peers'>
  private readonly connections: Connections
  private readonly titleOf: (id: NodeId) => string
  /** The leader at the last check. */
  private leader: NodeId | undefined
  /** The last known leader and its term. Unlike `leader`, this stays set while the leader is out of reach. */
  private elected: { readonly leader: NodeId; readonly term: number } | undefined
  /** Why the last leader was lost, until the next one is known. */
  private cause: string | undefined
  private lastCheckAt: number | undefined
  /** The last pause of this process that lasted at least an election timeout: how long it was, and when it ended. */
  private pause = { ms: 0, ended: -Infinity }
  /** Set while there is no quorum: since when, and when it was last logged. */
  private outage: { readonly began: number; warned: number | undefined } | undefined

  constructor(etcd: LeaderLog['etcd'], connections: Connections, titleOf: (id: NodeId) => string) {
    this.etcd = etcd
    this.connections = connections
    this.titleOf = titleOf
  }

  /** `now` is monotonic, in milliseconds. */
  check(log: Logger, now: number): void {
    // A long gap between two checks means that this process did not run.
    const gap = now - (this.lastCheckAt ?? now)
    this.lastCheckAt = now
    if (gap >= Math.max(shortestPauseMs, this.etcd.config.electionTimeout)) this.pause = { ms: gap, ended: now }

    const { leader, term } = this.etcd.member.replica.status
    const hasChanged = leader !== this.leader || (leader !== undefined && term !== this.elected?.term)
    if (hasChanged) this.logChange(log, now)
    this.checkQuorum(log, now)
  }

  private logChange(log: Logger, now: number): void {
    const { leader, term } = this.etcd.member.replica.status
    const old = this.leader
    const cause = old === undefined ? this.cause : this.causeOfLoss(old, now)
    const { terms } = this.etcd.member.faultModel
    const fields = { [terms.leader]: leader ?? old, [terms.term]: term }

    if (leader !== undefined) {
      const title = `${terms.leader} ${this.titleOf(leader)}`
      const isBack = leader === this.elected?.leader && term === this.elected.term
      if (isBack)
        log.info(`${this.hasElections ? 'elected ' : ''}${title} is back, still in ${terms.term} ${term}`, fields)
      else log.info(`${this.hasElections ? 'elected' : 'new'} ${title} in ${terms.term} ${term}`, { ...fields, cause })
    } else if (old !== undefined) {
      log.info(`lost ${terms.leader} ${this.titleOf(old)}`, { ...fields, cause })
    }

    this.leader = leader
    if (leader !== undefined) this.elected = { leader, term }
    this.cause = cause
  }

  /** False for PBFT, whose primary is not elected: the members take turns. */
  private get hasElections(): boolean {
    return !this.etcd.member.faultModel.isByzantine
  }

  /** Guesses why `old` is no longer the leader. The engines do not say why, so this reports what the member can see. */
  private causeOfLoss(old: NodeId, now: number): string {
    const { member, config, peers } = this.etcd
    const title = this.titleOf(old)
    if (!member.replica.status.membership.voters.includes(old)) return `${title} is no longer a voter`

    const wasPaused = now - this.pause.ended < 2 * config.electionTimeout
    const pause = `this process did not run for ${seconds(this.pause.ms)}`
    if (!this.isConnected(old)) return `the connection to ${title} was lost${wasPaused ? `, and ${pause}` : ''}`
    if (wasPaused) return pause

    if (old === member.identity.self) {
      const responds = (id: NodeId): boolean => this.isConnected(id) && !this.isSilent(id)
      if (!this.isQuorum(responds)) return `${title} did not hear from a quorum`
    } else if (this.isSilent(old)) {
      return `${title} was silent for ${seconds(peers?.silence(old) ?? 0)}`
    }

    if (this.hasElections) return `${title} is reachable, but handed over leadership or was replaced`
    // Without a quorum, the view that this member asks for never begins.
    if (member.replica.status.leader === undefined) return `${title} is reachable, but this member asked for a new view`
    return `${title} is reachable, but a view change replaced it`
  }

  /** Logs a warning, with reminders, while this member has no quorum, and one line when the quorum is back. */
  private checkQuorum(log: Logger, now: number): void {
    const { member, leader, config } = this.etcd
    const { voters } = member.replica.status.membership
    // With Raft and Paxos, having a leader implies a quorum, because a leader without one steps down. A PBFT primary
    // stays in place, so the connections must be counted even if there is one.
    const needsConnections = !leader.isPresent || member.faultModel.isByzantine
    const isCutOff = needsConnections && !this.isQuorum((id) => this.isConnected(id))
    if (voters.length <= 1 || (leader.isPresent && !isCutOff)) {
      if (this.outage?.warned !== undefined) log.info(`quorum restored after ${seconds(now - this.outage.began)}`)
      this.outage = undefined
      return
    }

    this.outage ??= { began: now, warned: undefined }
    const { began, warned } = this.outage
    const due = warned === undefined ? began + timeoutsUntilWarning * config.electionTimeout : warned + reminderMs
    if (now < due) return
    this.outage.warned = now

    const missing = voters.filter((id) => !this.isConnected(id)).map((id) => this.titleOf(id))
    const noLeader = this.hasElections ? 'no leader has been elected' : 'the view change has not finished'
    const why = isCutOff ? `cannot reach ${missing.join(', ')}` : noLeader
    log.warn(`no quorum for ${seconds(now - began)}: ${why}. Writes and linearizable reads fail on this member`)
  }

  /** Whether the voters for which `counts` is true form a quorum. */
  private isQuorum(counts: (id: NodeId) => boolean): boolean {
    return spareVoters(this.etcd.member.replica.status.membership, this.etcd.member.faultModel.quorum, counts) >= 0
  }

  private isConnected(id: NodeId): boolean {
    return id === this.etcd.member.identity.self || this.connections.get(id)?.connected === true
  }

  /**
   * Whether nothing has arrived from this member for half an election timeout. That is meaningful only between a leader
   * and its followers, which exchange heartbeats.
   */
  private isSilent(id: NodeId): boolean {
    const { member, peers, config } = this.etcd
    return id !== member.identity.self && (peers?.silence(id) ?? 0) >= config.electionTimeout / 2
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
