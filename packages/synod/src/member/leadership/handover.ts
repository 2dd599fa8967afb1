import { transferSyncs, type Index, type Milliseconds, type NodeId, type Term } from '../../core/index.ts'
import { conditions, isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'timers' | 'syncTimes'>
type HealthView = Pick<Health, 'condition' | 'view' | 'isShared' | 'longestRoundTrip' | 'candidates' | 'peers'>

/** A transfer of leadership that has begun. */
interface Attempt {
  /** The term in which this member began the transfer. */
  readonly term: Term
  readonly to: NodeId
  /** The voters that have been tried so far, including `to`. */
  readonly tried: readonly NodeId[]
}

/**
 * Transfers leadership from this member to the best healthy voter. If that voter does not take over in time, the next
 * one is tried. The best voter is the one with the highest priority, and among equals the one that is most up to date.
 *
 * This class only chooses the successor. Its callers decide when a transfer is needed, and the consensus engine
 * carries the transfer out.
 *
 * Most of what is known about the voters comes from their health reports. Those can be turned off, in which case
 * `health.isShared` is false.
 */
export class Handover {
  private readonly core: Core
  private readonly health: HealthView
  private attempt: Attempt | undefined
  /** The commit index at this leader's last two checks, the older one first. */
  private recentCommits: readonly Index[] = []

  constructor(core: Core, health: HealthView) {
    this.core = core
    this.health = health
    core.timers.on('handover', () => this.tryNextSuccessor())
  }

  /** Whether this member has begun a transfer in the current term, and still leads. */
  get isInProgress(): boolean {
    return this.attempt?.term === this.core.status.term && this.core.status.leading
  }

  /** Samples the commit index for `recentCommit`. Called twice per election timeout. */
  check(): void {
    const { leading, decided } = this.core.status
    this.recentCommits = leading ? [...this.recentCommits.slice(-1), decided] : []
  }

  /**
   * The commit index of a moment ago. A voter that has reached it counts as caught up. The current index would be too
   * strict, because under load a distant voter never has the latest entry.
   */
  get recentCommit(): Index {
    return this.recentCommits[0] ?? this.core.status.decided
  }

  /** The time that distance and slow disks add to a transfer. */
  get transitTime(): Milliseconds {
    // The successor must receive the entries that are queued for it, then the last entry, and then the news that this
    // entry is committed. Finally it must ask for votes. Each of these steps takes one round trip.
    const networkTime = 4 * this.health.longestRoundTrip
    // The last entries and the votes must also be synced to disk, which takes `transferSyncs` syncs in a row.
    const diskTime = transferSyncs * this.core.syncTimes.usualOfQuorum
    return networkTime + diskTime
  }

  /** How long to wait for one successor to take over. */
  get timeout(): Milliseconds {
    return this.core.options.electionTimeout / 2 + this.transitTime
  }

  /** The voters that may take over, the best first. */
  get successors(): readonly NodeId[] {
    return this.ableVoters.toSorted(
      (a, b) => this.effectivePriority(b) - this.effectivePriority(a) || this.progress(b) - this.progress(a),
    )
  }

  /** The `successors` whose priority is currently in effect. */
  get preferred(): readonly NodeId[] {
    return this.successors.filter((id) => this.effectivePriority(id) > 0)
  }

  /** Returns a voter's priority, or 0 if it does not want to lead, has failed repeatedly or has not caught up. */
  private effectivePriority(id: NodeId): number {
    const report = this.health.peers.reportOf(id)
    if (report === undefined || report.candidacy.declines || this.health.candidates.of(id).isUnreliable) return 0

    // The voter's own report may be ahead of what the leader knows: in Multi-Paxos, a voter can fetch entries by
    // itself.
    const hasCaughtUp = Math.max(this.progress(id), report.applied) >= this.recentCommit
    return hasCaughtUp ? report.candidacy.priority : 0
  }

  /**
   * Returns how up to date a voter is. That is the last index which the leader knows the voter to have, reduced by the
   * voter's `lag`: the number of committed entries that it has not applied yet.
   */
  private progress(id: NodeId): Index {
    return (this.core.status.reached?.(id) ?? 0) - (this.health.peers.reportOf(id)?.lag ?? 0)
  }

  /** The other voters that are healthy enough to lead. */
  private get ableVoters(): readonly NodeId[] {
    const { health, otherVoters } = this
    const voters = health.view().members.filter(({ id }) => otherVoters.includes(id))

    let able = voters.filter(({ condition }) => isHealthy(condition))
    // If no voter is healthy and this member cannot even vote any more, a lagging voter will do. It would be elected
    // anyway, but only after an outage.
    if (able.length === 0 && !conditions[health.condition].votes) {
      able = voters.filter(({ condition }) => condition === 'lagging')
    }
    return able.map(({ id }) => id)
  }

  private get otherVoters(): readonly NodeId[] {
    return this.core.status.membership.voters.filter((id) => id !== this.core.options.self)
  }

  /**
   * Begins a transfer to the voter `to`, or by default to the best voter. Returns true if a transfer is now in
   * progress, and false if no voter can take over.
   */
  begin(to?: NodeId): boolean {
    const { engine } = this.core
    const { successors } = this
    // If the caller names a successor, no other voter is tried.
    if (to !== undefined) return successors.includes(to) && engine.transfer(to)

    // A Byzantine engine rotates leadership in a fixed order, so there is nothing to choose.
    if (engine.faultModel.isByzantine) return engine.transfer()

    // Without health reports, this class may know of no reason to avoid any voter. The engine can then choose better,
    // because it knows which voters have responded lately.
    const isEngineBetterInformed = !this.health.isShared && successors.length === this.otherVoters.length
    if (isEngineBetterInformed) return engine.transfer()

    return this.isInProgress || this.transferToBestUntried([])
  }

  /** Moves on at once if the chosen successor has stopped or failed. Called after each turn of the event loop. */
  watchSuccessor(): void {
    if (this.attempt === undefined) return

    const isStillPossible = this.isInProgress && this.ableVoters.includes(this.attempt.to)
    if (!isStillPossible) this.tryNextSuccessor()
  }

  /** Ends the current attempt. If this member still leads, it tries the next voter. */
  private tryNextSuccessor(): void {
    const failedAttempt = this.isInProgress ? this.attempt : undefined
    this.attempt = undefined
    if (failedAttempt !== undefined) this.transferToBestUntried(failedAttempt.tried)
  }

  /** Returns false if no transfer has begun. */
  private transferToBestUntried(tried: readonly NodeId[]): boolean {
    const { engine, status, timers } = this.core
    const to = this.successors.find((id) => !tried.includes(id))
    if (to === undefined || !engine.transfer(to)) return false

    // If members exchange no health reports, only this one successor is tried, so the attempt is not tracked.
    if (!this.health.isShared) return true

    this.attempt = { term: status.term, to, tried: [...tried, to] }
    timers.set('handover', this.timeout)
    return true
  }
}
