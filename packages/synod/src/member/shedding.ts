import type { Caller, Milliseconds } from '../core/index.ts'

/** A client's write whose caller had given up by the time that the write was decided. */
export interface AbandonedWrite {
  readonly caller: Caller
  /** How long the write was queued before it was proposed. */
  readonly waited: Milliseconds
}

/** A command, which is a batch of writes, is "wasted" if this share of its callers gave up before it was decided. */
const wastedShare = 0.2
/** A write is worth proposing only if its caller will wait for at least this many times the recent latency. */
const safetyFactor = 1.5
/** How long a sign of overload is remembered, in addition to twice the recent latency. */
const overloadMemory: Milliseconds = 2000

/**
 * Load shedding: decides which queued writes would get their responses too late, so that the member can reject them
 * instead of proposing them.
 *
 * It is not enough to drop the writes whose callers have already given up. Under lasting overload, the oldest remaining
 * write is always about to time out, and then does so while it is being replicated. All work would be wasted. The wait
 * in the queue must stay well below the callers' timeouts.
 *
 * A long queue alone does not prove overload, because an import, an election or a slow disk also causes one. Shedding
 * therefore begins only once commands keep being decided after their callers have left.
 */
export class Shedding {
  /** When the last wasted command was decided. */
  private lastWastedAt: Milliseconds = -Infinity
  private activeUntil: Milliseconds = -Infinity
  /** The longest useful wait in the queue. It is learned from callers that gave up without announcing a deadline. */
  private waitMax: Milliseconds = Infinity
  /** How long this member's recent commands took from their proposal to their last response. */
  private latency: Milliseconds = 0

  isActive(now: Milliseconds): boolean {
    return now < this.activeUntil
  }

  /** Whether the caller would probably give up before the response. Ask only while shedding is active. */
  isLate(caller: Caller, waited: Milliseconds): boolean {
    return waited > this.waitMax || (caller.timeLeft ?? Infinity) < safetyFactor * this.latency
  }

  /** Turns shedding on, or keeps it on. It turns itself off once this has not been called for a while. */
  prolong(now: Milliseconds): void {
    this.activeUntil = now + overloadMemory + 2 * this.latency
  }

  /** Records the latency of one command. An increase takes effect at once, but a decrease only by a quarter. */
  measured(latency: Milliseconds): void {
    this.latency = Math.max(latency, (3 * this.latency + latency) / 4)
  }

  /**
   * Called when a command is decided, after a sample of its callers was checked. `abandoned` lists the writes in the
   * sample whose callers have given up. Shedding begins with the second wasted command within a short time.
   */
  decided(proposedAt: Milliseconds, sampleSize: number, abandoned: readonly AbandonedWrite[], now: Milliseconds): void {
    const isWasted = abandoned.length > 0 && abandoned.length >= wastedShare * sampleSize
    if (!isWasted) return

    // A single stall, or a single client that exits, wastes all commands that are in flight. Count them only once.
    const overlapsLastWasted = proposedAt < this.lastWastedAt
    if (overlapsLastWasted) return

    const isRepeated = proposedAt - this.lastWastedAt < overloadMemory + 2 * this.latency
    this.lastWastedAt = now
    if (!isRepeated) return

    // Each period of shedding learns its own limit for the wait.
    if (!this.isActive(now)) this.waitMax = Infinity
    this.prolong(now)
    this.learnWaitMax(sampleSize, abandoned)
  }

  /**
   * A caller that announces no deadline reveals its timeout only by leaving. If many such callers have left, the wait
   * in the queue is limited to half of what they waited.
   */
  private learnWaitMax(sampleSize: number, abandoned: readonly AbandonedWrite[]): void {
    const unannounced = abandoned.filter(leftBeforeDeadline)
    if (unannounced.length < wastedShare * sampleSize) return

    const meanWait = unannounced.reduce((sum, { waited }) => sum + waited, 0) / unannounced.length
    this.waitMax = Math.min(this.waitMax, meanWait / 2)
  }
}

/**
 * Whether a caller that has given up had no deadline, or left well before it. A client's clock starts before the
 * member's, so even a client that keeps to its deadline seems to leave a little early. The margin allows for that.
 */
function leftBeforeDeadline({ caller, waited }: AbandonedWrite): boolean {
  const margin = waited / 10
  return (caller.timeLeft ?? Infinity) > margin
}
