import { present } from '../../../core/index.ts'

// Both limits allow for several seconds of traffic.
const batchesMax = 16_384
const totalLengthMax = 32 * 2 ** 20

/** The memory that a string and its reference take, beside the characters. */
const textOverhead = 32

/**
 * Caches the outcomes of the latest batches of calls from PBFT clients, by the batch's digest.
 *
 * Such a client asks every member for the outcomes, and another member may get the batch applied before the client's
 * request has reached this one. The replicated state keeps some outcomes for that case, but neither those of queries
 * nor long results. This cache has all of them.
 */
export class RecentOutcomes {
  private readonly outcomes = new Map<string, readonly string[]>()
  /** The digests in the order of their arrival. The array is a ring of `batchesMax` slots. */
  private readonly digests: string[] = []
  /** How many batches were ever added. Modulo `batchesMax`, it is the next position in the ring. */
  private addedCount = 0
  /** The total length of the cached outcomes. */
  private totalLength = 0

  get(digest: string): readonly string[] | undefined {
    return this.outcomes.get(digest)
  }

  add(digest: string, outcomes: readonly string[]): void {
    if (this.outcomes.has(digest)) return

    const length = lengthOf(outcomes)
    while (!this.hasSpaceFor(length)) this.removeOldest()

    this.digests[this.addedCount % batchesMax] = digest
    this.addedCount++
    this.outcomes.set(digest, outcomes)
    this.totalLength += length
  }

  /** An empty cache takes outcomes of any length. */
  private hasSpaceFor(length: number): boolean {
    if (this.outcomes.size === batchesMax) return false
    return this.outcomes.size === 0 || this.totalLength + length <= totalLengthMax
  }

  private removeOldest(): void {
    // The cached batches are the last `outcomes.size` that were added.
    const oldestSlot = (this.addedCount - this.outcomes.size) % batchesMax
    const digest = present(this.digests[oldestSlot], 'the cache is not empty')
    const outcomes = present(this.outcomes.get(digest), 'the oldest batch is cached')

    this.totalLength -= lengthOf(outcomes)
    this.outcomes.delete(digest)
  }
}

function lengthOf(outcomes: readonly string[]): number {
  return outcomes.reduce((length, text) => length + text.length + textOverhead, 0)
}
