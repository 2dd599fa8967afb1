import { isJoint, type Milliseconds } from '../../core/index.ts'
import type { Leadership } from '../leadership.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'engine' | 'timers' | 'hooks'>

/**
 * Watches for slow syncs. A leader that cannot sync serves no clients, although it still sends heartbeats (the "faux
 * leader" of LeaseGuard, SIGMOD'26). It therefore transfers leadership or steps down. It cannot be re-elected before
 * the sync returns, because its vote requests wait for that sync.
 */
export class SyncWatch {
  /** How long recent syncs took. It follows an increase at once. */
  recentTime: Milliseconds = 0
  private readonly core: Core
  private readonly leadership: Pick<Leadership, 'transfer' | 'resignAfter'>
  private began: Milliseconds | undefined

  constructor(core: Core, leadership: Pick<Leadership, 'transfer' | 'resignAfter'>) {
    this.core = core
    this.leadership = leadership
    core.timers.on('sync', () => this.handleTimeout())
    core.timers.on('resign', () => core.engine.resign())
  }

  begin(): void {
    this.began ??= this.core.ports.clock.now()
    this.core.timers.ensure('sync', this.core.options.electionTimeout)
  }

  done(): void {
    this.core.timers.clear('sync')
    this.core.timers.clear('resign')
    if (this.began === undefined) return
    const time = this.core.ports.clock.now() - this.began
    this.began = undefined
    this.recentTime = Math.max(time, (3 * this.recentTime + time) / 4)
    this.core.hooks.synced?.(time)
  }

  handleTimeout(): void {
    // A restored PBFT primary counts as leading before its engine has started.
    if (!this.core.state.runsEngine) return
    const { leading, membership } = this.core.engine.status
    // Without other voters there is no better leader.
    if (!leading || (membership.voters.length === 1 && !isJoint(membership))) return
    this.core.ports.log.warn('a disk sync is taking longer than the election timeout: transferring leadership')
    if (this.leadership.transfer()) this.core.timers.set('resign', this.leadership.resignAfter)
    else this.core.engine.resign()
  }
}
