import type { Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { syncTimeMax } from './sync-times.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'timers' | 'hooks' | 'syncTimes'>

/** A disk's usual time is that of the slowest of this many syncs, so that one quick sync does not make it look fast. */
const syncsRemembered = 8
/** Slow syncs are forgotten after this many times `syncTimeMax` without a sync. */
const forgetFactor = 6

/**
 * Measures this member's journal syncs for `SyncTimes`. A timer counts the steps that a sync lasts, and a step is a
 * tenth of the election timeout. A faster sync therefore counts as 0, and a pause of the whole process as one step.
 */
export class SyncWatch {
  /** How long recent syncs took, even if they were fast. It follows an increase at once. */
  recentTime: Milliseconds = 0
  private readonly core: Core
  private readonly changed: () => void
  private readonly step: Milliseconds
  /** The steps that the sync in progress has taken so far. */
  private steps = 0
  /** The steps of the latest syncs, oldest first. It is empty while none of them was slow. */
  private history: readonly number[] = []
  /** When the sync in progress began. */
  private began: Milliseconds | undefined

  /** `changed` is called when the times have changed, and so at each step of a slow sync. */
  constructor(core: Core, changed: () => void) {
    this.core = core
    this.changed = changed
    this.step = core.options.electionTimeout / 10
    core.timers.on('sync', () => this.handleTimeout())
    core.timers.on('forget-syncs', () => this.forget())
  }

  /** Called when a sync begins. A repeated call during the same sync has no effect. */
  begin(): void {
    this.began ??= this.core.ports.clock.now()
    this.core.timers.ensure('sync', this.step)
  }

  /** Called after each step that the sync in progress has lasted. */
  handleTimeout(): void {
    this.steps++
    this.core.timers.set('sync', this.step)
    this.publish()
  }

  /** Called when the sync has ended. */
  done(): void {
    this.core.timers.clear('sync')
    if (this.steps > 0 || this.history.length > 0) this.remember()

    if (this.began === undefined) return

    const time = this.core.ports.clock.now() - this.began
    this.began = undefined
    // An increase counts in full. A decrease counts by a quarter, as in a moving average.
    this.recentTime = Math.max(time, (3 * this.recentTime + time) / 4)
    this.core.hooks.synced?.(time)
  }

  /** Adds the sync that has just ended to the history. */
  private remember(): void {
    const { timers, options } = this.core
    const latest = [...this.history, this.steps].slice(-syncsRemembered)
    this.history = latest.some((steps) => steps > 0) ? latest : []
    this.steps = 0

    // An idle member has no syncs that could show that its disk has recovered.
    timers.set('forget-syncs', forgetFactor * syncTimeMax(options))
    this.publish()
  }

  private forget(): void {
    // The disk is evidently still slow. The timer is set again when this sync ends.
    if (this.steps > 0) return

    this.history = []
    this.publish()
  }

  /** Passes the current and the usual sync time to `SyncTimes`. */
  private publish(): void {
    const { syncTimes, options } = this.core
    const current = this.steps * this.step
    const slowest = Math.max(0, ...this.history) * this.step
    const usual = Math.min(slowest, syncTimeMax(options))

    const haveTimesChanged = syncTimes.measured({ current, usual })
    if (haveTimesChanged) this.changed()
  }
}
