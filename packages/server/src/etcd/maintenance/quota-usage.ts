import type { LocalMember } from '../local-member.ts'

/** Compacted revisions still use memory, so the exemption is at most this, and at most the quota. */
const exemptBytesMax = 512 * 1024 * 1024

/**
 * How much of the quota the store uses. A backup, a snapshot or a long read keeps compacted revisions in memory. They
 * are exempt from the quota, or one slow download would make all members reject writes.
 */
export class QuotaUsage {
  private readonly member: LocalMember
  private readonly exemptMax: number
  private measuring: Iterator<unknown> | undefined

  constructor(member: LocalMember, quotaBytes: number) {
    this.member = member
    this.exemptMax = Math.min(quotaBytes, exemptBytesMax)
  }

  /** Too high until the latest compaction has been measured. */
  get bytes(): number {
    return this.member.store.sizeBytes - Math.min(this.compactedBytes, this.exemptMax)
  }

  /** The size of the compacted revisions that are known to be waiting to be freed. */
  get compactedBytes(): number {
    const { store } = this.member
    return store.isReclaiming ? store.log.measuredObsoleteSize : 0
  }

  /**
   * Does one step of measuring the compacted revisions, if a reader keeps them in memory. Returns true if steps remain.
   * Nothing is reclaimed until they are done.
   */
  measure(): boolean {
    const { log, compacted, isReclaiming } = this.member.store
    if (isReclaiming && log.pinned) this.measuring ??= log.measure(compacted)
    if (this.measuring?.next().done === true) this.measuring = undefined
    return this.measuring !== undefined
  }
}
