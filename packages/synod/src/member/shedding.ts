import type { Caller, Milliseconds } from '../core/index.ts'

/** A client's operation in a decided command. */
export interface Served {
  readonly caller: Caller
  /** How long it was queued before it was proposed. */
  readonly waited: Milliseconds
}

/** A command is wasted if at least this share of its callers had given up when it was decided. */
const wastedShare = 0.2
/** A write is worth proposing if its caller has at least this many times the recent latency left. */
const safetyFactor = 1.5
/** Shedding ends after this time, plus two latencies, without a wasted command or a late write. */
const memory: Milliseconds = 2000

/**
 * Decides which queued writes would get their responses too late. `ProposalQueue` rejects those instead of proposing
 * them, which is called shedding.
 *
 * It is not enough to drop the writes whose callers have given up. Under lasting overload, the oldest remaining write
 * is always about to time out, and does so in flight. The queue must be shorter than the callers' timeouts.
 *
 * A long queue alone proves nothing, because an import, an election or a slow disk also causes one. Shedding therefore
 * begins only once commands keep being decided after their callers have left.
 */
export class Shedding {
  /** When the last wasted command was decided. */
  private wastedAt: Milliseconds = -Infinity
  private activeUntil: Milliseconds = -Infinity
  /** The longest useful wait in the queue, learned from callers that gave up without announcing a deadline. */
  private waitMax: Milliseconds = Infinity
  /** The recent time from proposal to decision. It follows an increase at once. */
  private latency: Milliseconds = 0

  isActive(now: Milliseconds): boolean {
    return now < this.activeUntil
  }

  /** Whether the caller would probably give up before the response. Ask only while shedding is active. */
  isLate(caller: Caller, waited: Milliseconds): boolean {
    return waited > this.waitMax || (caller.timeLeft ?? Infinity) < safetyFactor * this.latency
  }

  /** Keeps shedding active, because it was needed just now. */
  prolong(now: Milliseconds): void {
    this.activeUntil = now + memory + 2 * this.latency
  }

  /** Called with the time from the proposal of each of this member's commands to its last response. */
  measured(latency: Milliseconds): void {
    // An increase counts in full. A decrease counts by a quarter, as in a moving average.
    this.latency = Math.max(latency, (3 * this.latency + latency) / 4)
  }

  /** Called for a decided command. `callers` is the size of a sample of its callers, of which `lost` have given up. */
  decided(proposedAt: Milliseconds, callers: number, lost: readonly Served[], now: Milliseconds): void {
    if (lost.length === 0 || lost.length < wastedShare * callers) return

    // One stall, or one client that exits, wastes all commands in flight. They count as one.
    if (proposedAt < this.wastedAt) return

    // Shedding begins only with the second wasted command within a short time.
    const isRepeated = proposedAt - this.wastedAt < memory + 2 * this.latency
    this.wastedAt = now
    if (!isRepeated) return

    if (!this.isActive(now)) this.waitMax = Infinity
    this.prolong(now)

    // A caller that announces no deadline shows its timeout only by leaving. Stay well below what such callers waited.
    const unannounced = lost.filter(leftBeforeDeadline)
    if (unannounced.length < wastedShare * callers) return

    const meanWait = unannounced.reduce((sum, { waited }) => sum + waited, 0) / unannounced.length
    this.waitMax = Math.min(this.waitMax, meanWait / 2)
  }
}

/**
 * Whether a caller that has given up did so well before any deadline that it announced. The margin is needed because a
 * client's clock starts before the member's, so it cancels a little before the deadline that the member knows.
 */
function leftBeforeDeadline({ caller, waited }: Served): boolean {
  return (caller.timeLeft ?? Infinity) > waited / 10
}
