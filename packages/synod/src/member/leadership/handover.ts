import { transferSyncs, type Index, type Milliseconds, type NodeId, type Term } from '../../core/index.ts'
import { conditions, isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'timers' | 'syncTimes'>
type HealthView = Pick<Health, 'condition' | 'view' | 'isShared' | 'longestRoundTrip' | 'candidates' | 'peers'>

/**
 * Transfers leadership to the best healthy voter, and tries the next if that one does not take over. `Leadership` and
 * `Placement` decide when to do that. The best voter has the highest priority, and then the most complete log.
 */
export class Handover {
  private readonly core: Core
  private readonly health: HealthView
  /** The transfer in progress. `tried` includes `to`. */
  private attempt: { readonly term: Term; readonly to: NodeId; readonly tried: readonly NodeId[] } | undefined
  /** The commit index at this leader's last two checks, the older one first. */
  private commits: readonly Index[] = []

  constructor(core: Core, health: HealthView) {
    this.core = core
    this.health = health
    core.timers.on('handover', () => this.tryNext())
  }

  get isInProgress(): boolean {
    return this.attempt?.term === this.core.status.term && this.core.status.leading
  }

  /** Called at each of `Leadership`'s checks. */
  check(): void {
    const { leading, decided } = this.core.status
    this.commits = leading ? [...this.commits.slice(-1), decided] : []
  }

  /** A voter that has reached this index has caught up. Under load, a distant one never has the latest entry. */
  get recentCommit(): Index {
    return this.commits[0] ?? this.core.status.decided
  }

  /**
   * What distance and slow disks add to a transfer. It takes four round trips: one each for the queued entries, the
   * last entry, the news of its commit, and the request for votes.
   */
  get transitTime(): Milliseconds {
    return 4 * this.health.longestRoundTrip + transferSyncs * this.core.syncTimes.usualOfQuorum
  }

  /** How long to wait for one successor. */
  get timeout(): Milliseconds {
    return this.core.options.electionTimeout / 2 + this.transitTime
  }

  /** The voters that may take over, the best first. */
  get successors(): readonly NodeId[] {
    return this.ableVoters.toSorted((a, b) => this.rank(b) - this.rank(a) || this.progress(b) - this.progress(a))
  }

  /** Those of the `successors` whose priority counts. */
  get preferred(): readonly NodeId[] {
    return this.successors.filter((id) => this.rank(id) > 0)
  }

  /** Returns a voter's priority, or 0 if it does not want to lead, has failed repeatedly or has not caught up. */
  private rank(id: NodeId): number {
    const report = this.health.peers.reportOf(id)
    if (report === undefined || report.candidacy.declines || this.health.candidates.of(id).isUnreliable) return 0

    // In Multi-Paxos, `reached` omits the decisions that a voter has fetched.
    const hasCaughtUp = Math.max(this.progress(id), report.applied) >= this.recentCommit
    return hasCaughtUp ? report.candidacy.priority : 0
  }

  /** Returns how far a voter's log reaches, less the entries that it has yet to apply. */
  private progress(id: NodeId): Index {
    return (this.core.status.reached?.(id) ?? 0) - (this.health.peers.reportOf(id)?.lag ?? 0)
  }

  /** The other voters that are healthy enough to lead. */
  private get ableVoters(): readonly NodeId[] {
    const { health, others } = this
    const voters = health.view().members.filter(({ id }) => others.includes(id))

    let able = voters.filter(({ condition }) => isHealthy(condition))
    // If this member cannot go on, a lagging voter would be elected anyway, but only after an outage.
    if (able.length === 0 && !conditions[health.condition].votes)
      able = voters.filter(({ condition }) => condition === 'lagging')
    return able.map(({ id }) => id)
  }

  private get others(): readonly NodeId[] {
    return this.core.status.membership.voters.filter((id) => id !== this.core.options.self)
  }

  /**
   * Begins a transfer. Returns true if one is now in progress, and false if no voter can take over. If `to` is given,
   * no other voter is tried.
   */
  begin(to?: NodeId): boolean {
    const { engine } = this.core
    const { successors } = this
    if (to !== undefined) return successors.includes(to) && engine.transfer(to)

    // Let the engine choose in two cases. A Byzantine engine rotates leadership, so there is no choice. And if members
    // exchange no health reports (`isShared`), the engine knows best who has responded lately.
    if (engine.faultModel.isByzantine || (!this.health.isShared && successors.length === this.others.length))
      return engine.transfer()

    return this.isInProgress || this.transferExcept([])
  }

  /** Called at the end of each tick, so that no time is lost on a successor that has just stopped. */
  watchSuccessor(): void {
    if (this.attempt === undefined) return

    const isStillPossible = this.isInProgress && this.ableVoters.includes(this.attempt.to)
    if (!isStillPossible) this.tryNext()
  }

  private tryNext(): void {
    const tried = this.isInProgress ? this.attempt?.tried : undefined
    this.attempt = undefined
    if (tried !== undefined) this.transferExcept(tried)
  }

  /** Begins a transfer to the best successor that was not tried yet. Returns false if none has begun. */
  private transferExcept(tried: readonly NodeId[]): boolean {
    const { engine, status, timers } = this.core
    const to = this.successors.find((id) => !tried.includes(id))
    if (to === undefined || !engine.transfer(to)) return false

    // Without health reports, only this one successor is tried.
    if (!this.health.isShared) return true
    this.attempt = { term: status.term, to, tried: [...tried, to] }
    timers.set('handover', this.timeout)
    return true
  }
}
