import type { NodeId, Term } from '../core/index.ts'
import { isHealthy } from './health/condition.ts'
import type { Health } from './health/health.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'timers'>

/** Transfers leadership to the most up-to-date healthy voter, and tries the next if that one does not take over. */
export class Handover {
  private readonly core: Core
  private readonly health: Pick<Health, 'conditionOf' | 'isShared'>
  private attempt: { readonly term: Term; readonly to: NodeId; readonly tried: readonly NodeId[] } | undefined

  constructor(core: Core, health: Pick<Health, 'conditionOf' | 'isShared'>) {
    this.core = core
    this.health = health
    core.timers.on('handover', () => this.tryNext())
  }

  get isInProgress(): boolean {
    return this.attempt?.term === this.core.status.term && this.core.status.leading
  }

  /** The healthy voters, the most up-to-date first. */
  get successors(): readonly NodeId[] {
    const reached = (id: NodeId): number => this.core.status.reached?.(id) ?? 0
    return this.others
      .filter((id) => isHealthy(this.health.conditionOf(id)))
      .toSorted((a, b) => reached(b) - reached(a))
  }

  private get others(): readonly NodeId[] {
    return this.core.status.membership.voters.filter((id) => id !== this.core.options.self)
  }

  /** Returns false if no healthy voter can take over. If `to` is given, no other is tried. */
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
    if (this.attempt !== undefined && !isHealthy(this.health.conditionOf(this.attempt.to))) this.tryNext()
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
