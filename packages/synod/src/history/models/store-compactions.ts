import type { Call } from '../call.ts'
import type { StoreOperation, StoreResult } from './store-operations.ts'

// Drops the compactions that would only slow down the linearizability search in a history of the `store` model. A
// compaction is _unknown_ if its client got no response, so that it may have taken effect at any later time, or never.

/** One call of a history. `invoked` and `returned` are the times at which it began and ended. */
export type StoreCall = Call<StoreOperation, StoreResult>

/**
 * Drops the unknown compactions that are not needed to explain the history.
 *
 * A compaction is visible only through the `compacted` errors that it causes later. So an unknown compaction is kept
 * only if it may have caused an error for which no completed compaction accounts. Any other could only conflict with
 * later responses, so it is safe to assume that it did not happen.
 */
export function withoutIrrelevantCompactions(calls: readonly StoreCall[]): readonly StoreCall[] {
  const completed = calls.filter(({ result }) => result?.type === 'compact')
  // A completed compaction accounts for an error only if it had ended before the failed call began.
  const unexplainedErrors = calls.filter((call) => {
    if (call.result?.type !== 'error' || call.result.error !== 'compacted') return false
    return !completed.some((compaction) => compaction.returned < call.invoked && mayExplain(compaction, call))
  })

  return calls.filter((call) => {
    if (call.outcome !== 'unknown' || call.operation.type !== 'compact') return true
    // An unknown compaction can be the cause only if it began before the failed call ended.
    return unexplainedErrors.some((failedCall) => failedCall.returned >= call.invoked && mayExplain(call, failedCall))
  })
}

/**
 * Whether `compaction` accounts for the `compacted` error of `failedCall`.
 *
 * A failed compaction or read names its revision, which can be compared. After a compaction at revision 5, another
 * compaction fails at 5 or below, and a read fails at 4 or below.
 *
 * A failed transaction does not show which revision it tried to read. Keeping a compaction is always safe, so the
 * answer is then the one that keeps the most:
 *
 * - No for a completed compaction. The error then counts as unexplained.
 * - Yes for an unknown compaction. It then stays in the history, as a possible cause of that error.
 */
function mayExplain(compaction: StoreCall, failedCall: StoreCall): boolean {
  const { operation } = failedCall
  const compactedRevision = compaction.operation.type === 'compact' ? compaction.operation.revision : 0
  if (operation.type === 'compact') return operation.revision <= compactedRevision
  if (operation.type === 'get') return (operation.revision ?? 0) < compactedRevision
  return compaction.outcome === 'unknown'
}
