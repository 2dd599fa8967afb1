import type { NodeId, Term } from '../core/index.ts'
import { conditions, isHealthy, type MemberHealth } from './health/condition.ts'
import type { Health } from './health/health.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'timers'>
type HealthView = Pick<Health, 'condition' | 'view' | 'isShared'>

/** Transfers leadership to the most up-to-date healthy voter, and tries the next if that one does not take over. */
export class Handover {
  private readonly core: Core
  private readonly health: HealthView
  private attempt: { readonly term: Term; readonly to: NodeId; readonly tried: readonly NodeId[] } | undefined

  constructor(core: Core, health: HealthView) {
    this.core = core
    this.health = health
    core.timers.on('handover', () => this.tryNext())
  }

  get isInProgress(): boolean {
    return this.attempt?.term === this.core.status.term && this.core.status.leading
  }

  /** The voters that may take over, the most up-to-date first. Entries that one has yet to apply count against it. */
  get successors(): readonly NodeId[] {
    const { health, others } = this
    const voters = health.view().members.filter(({ id }) => others.includes(id))
    let able = voters.filter(({ condition }) => isHealthy(condition))
    // If this member cannot go on, a lagging voter would be elected anyway, but only after an outage.
    if (able.length === 0 && !conditions[health.condition].votes)
      able = voters.filter(({ condition }) => condition === 'lagging')
    const progress = ({ id, lag = 0 }: MemberHealth): number => (this.core.status.reached?.(id) ?? 0) - lag
    return able.toSorted((a, b) => progress(b) - progress(a)).map(({ id }) => id)
  }

  private get others(): readonly NodeId[] {
    return this.core.status.membership.voters.filter((id) => id !== this.core.options.self)
  }

  /** Returns false if no voter can take over. If `to` is given, no other is tried. */
  begin(to?: NodeId): boolean {
    const { engine } = this.core
    const { successors } = this
    if (to !== undefined) return successors.includes(to) && engine.transfer(to)
    // With rotating leadership there is no choice. Without reports, the engine knows best who has responded lately.
    if (engine.faultModel.isByzantine || (!this.health.isShared && successors.length === this.others.length))
      return engine.transfer()
    return this.isInProgress || this.transferExcept([])
  }

  /** Called at the end of each tick, so that no time is lost on a successor that has just stopped. */
  watchSuccessor(): void {
    if (this.attempt !== undefined && !this.successors.includes(this.attempt.to)) this.tryNext()
  }

  private tryNext(): void {
    const tried = this.isInProgress ? this.attempt?.tried : undefined
    this.attempt = undefined
    if (tried !== undefined) this.transferExcept(tried)
  }

  private transferExcept(tried: readonly NodeId[]): boolean {
    const { engine, status, timers, options } = this.core
    const to = this.successors.find((id) => !tried.includes(id))
    if (to === undefined || !engine.transfer(to)) return false
    if (!this.health.isShared) return true
    this.attempt = { term: status.term, to, tried: [...tried, to] }
    timers.set('handover', options.electionTimeout / 2)
    return true
  }
}
