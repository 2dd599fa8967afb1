import type { Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { syncTimeMax } from '../base/sync-times.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'timers' | 'hooks' | 'syncTimes'>

/** A disk's usual time is that of the slowest of this many syncs, so that one quick sync does not make it look fast. */
const syncsRemembered = 8
/**
 * Slow syncs are forgotten after this many times `syncTimeMax` without a sync. With an election timeout of a second,
 * `syncTimeMax` is 5 seconds, so forgetting takes 30.
 */
const forgetFactor = 6

/**
 * Measures how long this member's journal takes to sync, in two ways.
 *
 * To find a slow disk, a timer counts the _steps_ that a sync lasts. A step is a tenth of the election timeout, so a
 * fast sync takes 0 steps. If the whole process is paused, the timer fires only once, and the disk is not blamed for
 * the pause. These results go to `core.syncTimes`, which compares the members' disks and extends timeouts to match.
 *
 * Flow control needs the time of fast syncs too. For that, `recentTime` is measured with the clock.
 */
export class SyncWatch {
  /** How long recent syncs took. A slower sync sets it at once, but a faster one closes only a quarter of the gap. */
  recentTime: Milliseconds = 0
  private readonly core: Core
  private readonly changed: () => void
  private readonly stepDuration: Milliseconds
  /** The number of steps that the sync in progress has taken so far. */
  private currentSteps = 0
  /** The number of steps of each of the latest syncs, oldest first. It is empty while none of them was slow. */
  private history: readonly number[] = []
  /** When the sync in progress began. */
  private syncStartedAt: Milliseconds | undefined

  /** `changed` is called when the times have changed, and so at each step of a slow sync. */
  constructor(core: Core, changed: () => void) {
    this.core = core
    this.changed = changed
    this.stepDuration = core.options.electionTimeout / 10
    core.timers.on('sync', () => this.handleTimeout())
    core.timers.on('forget-syncs', () => this.forget())
  }

  /** Called when a sync begins. A repeated call during the same sync has no effect. */
  begin(): void {
    this.syncStartedAt ??= this.core.ports.clock.now()
    this.core.timers.ensure('sync', this.stepDuration)
  }

  /** Called after each step that the sync in progress has lasted. */
  handleTimeout(): void {
    this.currentSteps++
    this.core.timers.set('sync', this.stepDuration)
    this.publish()
  }

  /** Called when the sync has ended. */
  done(): void {
    this.core.timers.clear('sync')

    // First the count of steps. While the disk has only been fast, there is nothing to remember.
    if (this.currentSteps > 0 || this.history.length > 0) this.remember()

    // Then the time by the clock.
    if (this.syncStartedAt === undefined) return

    const time = this.core.ports.clock.now() - this.syncStartedAt
    this.syncStartedAt = undefined
    this.recentTime = Math.max(time, (3 * this.recentTime + time) / 4)
    this.core.hooks.synced?.(time)
  }

  /** Adds the sync that has just ended to the history. */
  private remember(): void {
    const { timers, options } = this.core
    const latest = [...this.history, this.currentSteps].slice(-syncsRemembered)
    this.history = latest.some((steps) => steps > 0) ? latest : []
    this.currentSteps = 0

    // An idle member makes no syncs that could show that its disk has recovered, so the history must also expire.
    timers.set('forget-syncs', forgetFactor * syncTimeMax(options))
    this.publish()
  }

  private forget(): void {
    // If a slow sync is in progress, the history still holds. The timer is set again when that sync ends.
    if (this.currentSteps > 0) return

    this.history = []
    this.publish()
  }

  /** Passes the current and the usual sync time to `SyncTimes`. */
  private publish(): void {
    const { syncTimes, options } = this.core
    const current = this.currentSteps * this.stepDuration
    const slowest = Math.max(0, ...this.history) * this.stepDuration
    const usual = Math.min(slowest, syncTimeMax(options))

    const haveTimesChanged = syncTimes.measured({ current, usual })
    if (haveTimesChanged) this.changed()
  }
}
