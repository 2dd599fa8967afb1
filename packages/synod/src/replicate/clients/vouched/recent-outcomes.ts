/** Both limits allow for the batches of several seconds. */
const batchesMax = 16_384
const lengthMax = 32 * 2 ** 20

/**
 * A `Witness`'s cache of the outcomes of the latest batches, by digest. A batch may be applied before its client's request
 * has reached this member, and the replicated table keeps neither queries nor long results.
 */
export class RecentOutcomes {
  private readonly outcomes = new Map<string, readonly string[]>()
  /** The digests in the order of their arrival, in a ring. */
  private readonly digests: string[] = []
  private added = 0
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
