import type { Milliseconds, TimerName } from '../../core/index.ts'
import type { SyncTimes } from './sync-times.ts'

/** The extra time that one timer may take. */
interface Allowance {
  /** For how many syncs of a quorum the timer may wait, in addition to its own delay. */
  readonly syncs: number
  /** A random part of one more sync, from 0 to 1. It is drawn only if the disks are slow when the timer is due. */
  spread: number | undefined
  /** By how much the timer has been postponed so far. */
  used: Milliseconds
}

/**
 * Postpones the consensus engine's timers while the disks are slow. Otherwise an election, for example, could time out
 * again and again before the voters have synced their votes.
 *
 * When the engine sets a timer, it says how many syncs the awaited event needs. That number is turned into a time only
 * when the timer is due, because the disks may have become slow since it was set.
 *
 * The time is partly random. The election timeout is too, but its range can be tiny next to a slow sync. Candidates that
 * have split a vote would then try again at nearly the same moment, and each further split would cost several syncs.
 */
export class SyncAllowances {
  private readonly syncTimes: Pick<SyncTimes, 'ofQuorum'>
  private readonly stepMax: Milliseconds
  private readonly random: () => number
  private readonly allowances = new Map<TimerName, Allowance>()

  /** A timer is postponed by at most `stepMax` at a time, so that it fires soon after the disks have recovered. */
  constructor(syncTimes: Pick<SyncTimes, 'ofQuorum'>, stepMax: Milliseconds, random: () => number) {
    this.syncTimes = syncTimes
    this.stepMax = stepMax
    this.random = random
  }

  /** Lets the timer wait for this many syncs. Does nothing if the timer already has an allowance. */
  allow(timer: TimerName, syncs: number): void {
    if (!this.allowances.has(timer)) this.allowances.set(timer, { syncs, spread: undefined, used: 0 })
  }

  /**
   * Drops the timer's allowance. The engine calls this whenever it restarts a timer, so the usual case must be fast.
   */
  reset(timer: TimerName): void {
    if (this.allowances.size > 0) this.allowances.delete(timer)
  }

  /** Called when the timer is due. Returns how much longer it must wait, or 0 if it fires now. */
  postpone(timer: TimerName): Milliseconds {
    const allowance = this.allowances.get(timer)
    if (allowance === undefined) return 0

    const syncTime = this.syncTimes.ofQuorum
    if (syncTime > 0) allowance.spread ??= this.random()

    const left = (allowance.syncs + (allowance.spread ?? 0)) * syncTime - allowance.used
    // Less than a millisecond is left, so the allowance is used up.
    if (left < 1) {
      this.allowances.delete(timer)
      return 0
    }

    const step = Math.min(left, this.stepMax)
    allowance.used += step
    return step
  }
}
