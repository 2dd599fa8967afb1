import { isWrite } from '../../etcd/summaries.ts'
import type { Keys, Summary } from '../../etcd/summary-fields.ts'

/** The filter `--audit-log-prefixes`. If there are any prefixes, requests that touch only other keys are left out. */
export class AuditPrefixes {
  private readonly prefixes: readonly Buffer[]

  constructor(prefixes: readonly string[]) {
    this.prefixes = prefixes.map((prefix) => Buffer.from(prefix))
  }

  /** Whether the request passes the filter. The reads in a transaction are considered only if `countsReads` is set. */
  selects({ keys, operations }: Summary, countsReads: boolean): boolean {
    if (this.prefixes.length === 0) return true
    if (keys !== undefined) return this.overlapsAny(keys)

    // A request that is not about keys, such as adding a user, is always recorded.
    if (operations === undefined) return true

    return operations.some((operation) => (countsReads || isWrite(operation)) && this.overlapsAny(operation))
  }

  private overlapsAny(range: Keys): boolean {
    return this.prefixes.some((prefix) => overlaps(range, prefix))
  }
}

/** Whether any key in the range begins with the prefix. */
function overlaps({ key, rangeEnd }: Keys, prefix: Buffer): boolean {
  const startsInPrefix = prefix.equals(key.subarray(0, prefix.length))
  if (startsInPrefix) return true

  const isSingleKey = rangeEnd.length === 0
  if (isSingleKey || prefix.compare(key) < 0) return false

  // The range starts before the prefix, so it overlaps if it extends beyond the prefix's first key.
  const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0
  return isUnbounded || prefix.compare(rangeEnd) < 0
}
