import type { LocalMember } from '../local-member.ts'

/** The most compacted bytes that are exempt from the quota. There is a limit because they still use memory. */
const exemptBytesMax = 512 * 1024 * 1024

/**
 * How much of its quota the store uses.
 *
 * A compaction normally frees old revisions soon. But a reader, such as a backup, a snapshot or a long range, pins the
 * store's log of revisions, and they stay in memory until it has finished. Those revisions are exempt from the quota.
 * Otherwise one slow download would make all members reject writes.
 *
 * The store `isReclaiming` until it has freed all compacted revisions. Adding up their size takes time, so `measure`
 * does it in steps, and the log keeps the total in `measuredObsoleteSize`.
 */
export class QuotaUsage {
  private readonly member: LocalMember
  private readonly exemptMax: number
  /** The measurement in progress, if any. */
  private measuring: Iterator<unknown> | undefined

  constructor(member: LocalMember, quotaBytes: number) {
    this.member = member
    this.exemptMax = Math.min(quotaBytes, exemptBytesMax)
  }

  /** The bytes that count against the quota. The number is too high until the latest compaction has been measured. */
  get bytes(): number {
    return this.member.store.sizeBytes - Math.min(this.compactedBytes, this.exemptMax)
  }

  /** The size of the compacted revisions that have not been freed yet, as far as they have been measured. */
  get compactedBytes(): number {
    const { store } = this.member
    return store.isReclaiming ? store.log.measuredObsoleteSize : 0
  }

  /**
   * Does one step of measuring the compacted revisions, if a reader keeps them in memory. Returns true if steps remain.
   * The caller should not free any revisions while steps remain, because that would change what is being measured.
   */
  measure(): boolean {
    const { log, compacted, isReclaiming } = this.member.store
    if (isReclaiming && log.pinned) this.measuring ??= log.measure(compacted)

    const step = this.measuring?.next()
    if (step?.done === true) this.measuring = undefined
    return this.measuring !== undefined
  }
}
