import { Rejected } from 'synod/internal/core'
import type { Failure, Logger, Milliseconds } from 'synod/internal/core'
import type { BatchTimings, ReadTimings } from 'synod/internal/member'
import { RateLimitedWarning, rounded } from './request-log/rate-limited-warning.ts'

/** The durations, in milliseconds, at which an operation counts as slow. 0 disables the warning. */
export interface SlowThresholds {
  readonly slowRequestThreshold: number
  readonly slowSyncThreshold: number
}

/** The number of recent syncs that are kept, to attribute their time to the writes that waited for them. */
const rememberedSyncs = 16

/**
 * Logs slow operations with a breakdown of their time, at most once a second for each kind. The member processes writes
 * and reads in batches, and reports each batch here, so nothing is measured or allocated for a single request.
 */
export class SlowLog {
  private readonly clock: () => Milliseconds
  private readonly requestThreshold: Milliseconds
  private readonly syncThreshold: Milliseconds
  private readonly writes: RateLimitedWarning
  private readonly reads: RateLimitedWarning
  private readonly syncs: RateLimitedWarning
  private readonly failures: RateLimitedWarning
  // The last syncs of the journal, as a ring buffer. The same index in both arrays belongs to the same sync.
  private readonly syncEndTimes: Float64Array = new Float64Array(rememberedSyncs)
  private readonly syncDurations: Float64Array = new Float64Array(rememberedSyncs)
  private nextSlot = 0

  constructor(
    { slowRequestThreshold, slowSyncThreshold }: SlowThresholds,
    log: Logger,
    clock: () => Milliseconds = () => performance.now(),
  ) {
    this.clock = clock
    this.requestThreshold = slowRequestThreshold === 0 ? Infinity : slowRequestThreshold
    this.syncThreshold = slowSyncThreshold === 0 ? Infinity : slowSyncThreshold
    this.writes = new RateLimitedWarning(log, 'slow write')
    this.reads = new RateLimitedWarning(log, 'slow read')
    this.syncs = new RateLimitedWarning(log, 'slow sync of the journal')
    this.failures = new RateLimitedWarning(log, 'requests failed without an answer')
  }

  /**
   * Reports a batch of writes that this member proposed, and has just applied. The timings say when the batch got its
   * first write (`opened`), when it was proposed, and when it was committed (`decided`).
   */
  wrote({ opened, proposed, decided, operations, bytes }: BatchTimings): void {
    const now = this.clock()
    const ms = now - opened
    if (ms < this.requestThreshold) return

    this.writes.warn(now, ms, () => ({
      operations,
      bytes,
      waiting: rounded(proposed - opened),
      replication: rounded(decided - proposed),
      // This member syncs its own journal during `replication`. A similar value here points to its disk as the cause.
      sync: rounded(this.longestSyncSince(proposed)),
      // Includes writing the responses.
      apply: rounded(now - decided),
    }))
  }

  /**
   * Reports a batch of linearizable reads that has just been served. The timings say when the batch got its first read
   * (`opened`), when this member `asked` the leader how far the log is committed, and when the leader `confirmed` that.
   */
  served({ opened, asked, confirmed, reads }: ReadTimings): void {
    const now = this.clock()
    const ms = now - opened
    if (ms < this.requestThreshold) return

    this.reads.warn(now, ms, () => ({
      operations: reads,
      waiting: rounded(asked - opened),
      leader: rounded(confirmed - asked),
      apply: rounded(now - confirmed),
    }))
  }

  /** Reports a request that has failed in the consensus layer, unless the member is merely stopping. */
  failed(error: Failure): void {
    if (error.detail.code === 'stopping') return

    // A rejected request was certainly not applied. After any other failure, the outcome is unknown.
    const certain = error instanceof Rejected
    const noDuration = undefined
    this.failures.warn(this.clock(), noDuration, () => ({ why: error.message, code: error.detail.code, certain }))
  }

  /** Reports a sync of the journal that has just ended. */
  synced(duration: Milliseconds): void {
    const now = this.clock()
    this.syncEndTimes[this.nextSlot] = now
    this.syncDurations[this.nextSlot] = duration
    this.nextSlot = (this.nextSlot + 1) % rememberedSyncs

    // The duration is all there is to report, so the warning has no further fields.
    if (duration >= this.syncThreshold) this.syncs.warn(now, duration, () => ({}))
  }

  private longestSyncSince(since: Milliseconds): Milliseconds {
    let longest = 0
    for (let i = 0; i < rememberedSyncs; i++) {
      if ((this.syncEndTimes[i] ?? 0) >= since) longest = Math.max(longest, this.syncDurations[i] ?? 0)
    }
    return longest
  }
}
