import { batchWindow } from '../../../machine/signed/batch.ts'

/** This many batches may be in flight before the next one has to pause. */
const unspacedBatches = 4

/**
 * The members allow a PBFT client only `batchWindow` batches of calls in flight. If each call went out at once in a
 * batch of its own, a burst of calls would use them all up, and the next calls would wait for a whole round trip.
 *
 * So only the first few batches are sent without a pause. The others are spaced evenly over a round trip, and collect
 * more calls meanwhile. With a window of 16 and a round trip of 60 ms, the other 12 batches go out 5 ms apart.
 */
export class BatchSpacing {
  /** How long the last batch took. */
  latencyMs = 0
  /** The earliest time for the next batch, if batches are being spaced out. */
  nextSendAt = 0

  mustWait(batchesInFlight: number, now: number): boolean {
    return batchesInFlight >= unspacedBatches && now < this.nextSendAt
  }

  sent(now: number): void {
    const spacedBatches = batchWindow - unspacedBatches
    this.nextSendAt = now + this.latencyMs / spacedBatches
  }
}
