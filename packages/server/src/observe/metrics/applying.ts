import { doublingBounds, Histogram } from 'synod/internal/core'
import type { Milliseconds } from 'synod/internal/core'
import type { BatchTimings } from 'synod/internal/member'
import { durationBounds } from 'synod/internal/runtime'

/** Histograms for the metrics about applied commands. A command is one log entry, and holds a batch of operations. */
export class ApplyMeters {
  /** Seconds per command, including the responses to this member's clients. */
  readonly applying: Histogram = new Histogram(durationBounds)
  /** Operations per command, for the commands that this member proposed. The 14 buckets end at 1, 2, 4, … 8,192. */
  readonly batches: Histogram = new Histogram(doublingBounds(1, 14))
  /** How many commands took longer than a tenth of a second. */
  slow = 0

  /** `timings` is undefined if another member proposed the command. */
  record(duration: Milliseconds, timings: BatchTimings | undefined): void {
    this.applying.record(duration / 1000)
    if (duration > 100) this.slow++
    if (timings !== undefined) this.batches.record(timings.operations)
  }
}
