/**
 * The limits on the number of batches and on their outcomes' total length. Both allow for several seconds of traffic.
 */
const batchesMax = 16_384
const lengthMax = 32 * 2 ** 20

/**
 * Caches the outcomes of the latest batches that PBFT clients have signed, by the batch's digest. The member's
 * `Witness` answers clients from it. A batch may be applied before its client's request has reached this member, and
 * the replicated table of outcomes keeps neither those of queries nor long results.
 */
export class RecentOutcomes {
  private readonly outcomes = new Map<string, readonly string[]>()
  /** The digests in the order of their arrival, in a ring. */
  private readonly digests: string[] = []
  /** How many batches were ever added. Modulo `batchesMax`, it is the next position in the ring. */
  private added = 0
  /** The total length of the cached outcomes. */
  private length = 0

  get(digest: string): readonly string[] | undefined {
    return this.outcomes.get(digest)
  }

  add(digest: string, outcomes: readonly string[]): void {
    if (this.outcomes.has(digest)) return

    const length = lengthOf(outcomes)
    while (this.outcomes.size === batchesMax || (this.outcomes.size > 0 && this.length + length > lengthMax))
      this.removeOldest()

    this.digests[this.added % batchesMax] = digest
    this.added++
    this.outcomes.set(digest, outcomes)
    this.length += length
  }

  private removeOldest(): void {
    const digest = this.digests[(this.added - this.outcomes.size) % batchesMax] ?? ''

    this.length -= lengthOf(this.outcomes.get(digest) ?? [])
    this.outcomes.delete(digest)
  }
}

/** A string and its reference take this much beside its characters. */
const textOverhead = 32

function lengthOf(outcomes: readonly string[]): number {
  return outcomes.reduce((length, text) => length + text.length + textOverhead, 0)
}
