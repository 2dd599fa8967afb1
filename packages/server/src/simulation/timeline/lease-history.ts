import { keyBytes, keyText } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import { leaseText, quoted, someOf } from './sketch.ts'
import type { Revision } from './write-tracker.ts'

/**
 * What one simulation knows about leases: who owns them, which keys they have, and therefore who holds each lock. Keys
 * are in the store's text form, which has one character for each byte.
 */
export class LeaseHistory {
  /** The process that asked for each lease. */
  readonly owners: Map<bigint, string> = new Map()
  /** The process that acquired each lock last. */
  readonly lastHolders: Map<string, string> = new Map()
  /** The lease of each key that has one. The oldest key comes first. */
  private readonly leasedKeys = new Map<string, bigint>()
  /** For each lease, the latest revision that has deleted one of its keys. */
  private readonly lastDeletions = new Map<bigint, number>()
  private readonly ended = new Set<bigint>()

  /** `lease` is 0 for a key without a lease. */
  keyWritten(key: string, lease: bigint): void {
    if (lease === 0n) this.leasedKeys.delete(key)
    else this.leasedKeys.set(key, lease)
  }

  keyDeleted(key: string, revisionNumber: number): void {
    const lease = this.leasedKeys.get(key)
    if (lease !== undefined) this.lastDeletions.set(lease, revisionNumber)
    this.leasedKeys.delete(key)
  }

  /** The number of the latest revision that has deleted a key of this lease. */
  lastDeletionOf(id: bigint): number | undefined {
    return this.lastDeletions.get(id)
  }

  /** Every member reports the end of a lease. This returns true only for the first report. */
  markEnded(id: bigint): boolean {
    if (this.ended.has(id)) return false

    this.ended.add(id)
    return true
  }

  /** The cluster was restored from a backup with these keys. Leases that had ended may exist again. */
  restored(kvs: readonly KeyValue[]): void {
    this.ended.clear()
    this.leasedKeys.clear()
    for (const { key, lease } of kvs) if (lease !== 0n) this.leasedKeys.set(keyText(key), lease)
  }

  /**
   * The name of the process that holds a lock, or undefined if the lock is free. Each contender writes a key below
   * `lock/` with its own lease, and the oldest such key holds the lock.
   */
  holderOf(lock: string): string | undefined {
    const prefix = keyText(Buffer.from(`${lock}/`))
    for (const [key, lease] of this.leasedKeys) if (key.startsWith(prefix)) return this.owners.get(lease)
    return undefined
  }
}

/**
 * Describes a lease's expiry for the timeline, as in `a's lease 1f expired, which deleted "job/1f" at revision 7`.
 * `deletion` has the changes of the revision `revisionNumber`. It is undefined if the expiry has deleted no key.
 */
export function expiryText(
  id: bigint,
  owner: string | undefined,
  deletion: Revision | undefined,
  revisionNumber: number,
): string {
  const keys = deletion?.changes.map(({ key }) => quoted(Buffer.from(keyBytes(key)).toString()))
  const deleted = keys === undefined ? '' : `, which deleted ${someOf(keys)} at revision ${revisionNumber}`
  const whose = owner === undefined ? '' : `${owner}'s `
  return `${whose}${leaseText(id)} expired${deleted}`
}
