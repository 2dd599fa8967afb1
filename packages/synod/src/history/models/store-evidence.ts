import type { Change } from '../history.ts'
import { withoutIrrelevantCompactions, type StoreCall } from './store-compactions.ts'
import type { Revision } from './store-operations.ts'
import { canCreateRevision, hasWritten, isWritingRequest } from './store-writes.ts'

// Simplifies a history of the etcd-like `store` model before the linearizability search.
//
// A call has an unknown outcome if its client got no response. Such calls make the search slow, because each may have
// taken effect at any later time, or never. But the store numbers its writes with consecutive revisions, and the other
// responses reveal those numbers. That is often enough to tell what an unknown call did.
//
// Any call that got a response has the outcome `ok`, even if that response is an error. Besides the clients' calls, a
// history has `observe` calls. Each lists revisions with their changes, as a watch or a member's log has shown them.

/**
 * Drops the unknown calls that cannot have mattered, and restricts each unknown write to the revisions that it may have
 * created. `firstRevision` is the store's revision before the history.
 *
 * Suppose that completed writes created revisions 2, 3 and 5. Then revision 4 is a "gap", which some unknown write must
 * have filled. If a watch has observed that revision 4 set the key `a`, an unknown `put b` does not fit that gap.
 *
 * - A write that fits no gap had no visible effect, and is dropped.
 * - Any other is wrapped in a `within` operation, which tells the model to try it only at the gaps that it fits.
 *
 * etcd's tests patch their histories for the same purpose, but they also invent a return time for an observed write
 * (etcd#19303, #19579). Here an unknown write never gets a return time.
 */
export function narrowUnknownCalls(all: readonly StoreCall[], firstRevision: number): readonly StoreCall[] {
  // A compaction discards old revisions. An unknown one is kept only if it may explain a `compacted` error.
  const calls = withoutIrrelevantCompactions(all)
  const { created, observedChanges, newestSeen } = collectEvidence(calls, firstRevision)

  // List the gaps. Each call creates at most one revision, so there cannot be more revisions than calls. That bound
  // keeps the list short even if a response claims an absurdly high revision.
  const length = Math.min(lastRelevantRevision(calls, newestSeen) - firstRevision, calls.length)
  const gaps = Array.from({ length }, (_, i) => firstRevision + 1 + i).filter((revision) => !created.has(revision))

  return mergeObservations(calls).flatMap((call) => {
    const { operation, result, outcome } = call
    // To explain a violation, the checker marks completed calls as unknown, and sees whether the violation remains.
    // Such a call still has its result, and is left as it is.
    const gotNoResponse = outcome === 'unknown' && result === undefined
    if (!gotNoResponse) return [call]
    // An unknown compaction creates no revision, and those that are left may be needed to explain an error.
    if (operation.type === 'compact') return [call]
    // An unknown read has no effect.
    if (!isWritingRequest(operation)) return []

    const revisions = gaps.filter((revision) => {
      const changes = observedChanges.get(revision)
      return changes === undefined || canCreateRevision(operation, changes)
    })
    return revisions.length === 0 ? [] : [{ ...call, operation: { type: 'within', request: operation, revisions } }]
  })
}

/** What the responses and observations of a history reveal about its revisions. */
interface Evidence {
  /** The revisions that completed writes created. */
  readonly created: ReadonlySet<number>
  /** The changes of each revision that was observed. */
  readonly observedChanges: ReadonlyMap<number, readonly Change[]>
  /** The highest revision in any response. */
  readonly newestSeen: number
}

function collectEvidence(calls: readonly StoreCall[], firstRevision: number): Evidence {
  const created = new Set<number>()
  const observedChanges = new Map<number, readonly Change[]>()
  let newestSeen = firstRevision
  for (const { operation, result, outcome } of calls) {
    if (outcome !== 'ok') continue
    if (operation.type === 'observe') {
      for (const { revision, changes } of operation.seen) observedChanges.set(revision, changes)
    }
    if (result === undefined || result.type === 'error') continue
    newestSeen = Math.max(newestSeen, result.revision)
    if (hasWritten(result)) created.add(result.revision)
  }
  return { created, observedChanges, newestSeen }
}

/**
 * Returns the last revision up to which gaps must be listed.
 *
 * Usually that is `newestSeen`, the highest revision in any response, because no response can depend on a later write.
 * But an error response has no revision, so it may have come after writes that no client saw. That matters in two
 * cases:
 *
 * - A transaction failed. Any unseen write may have made it take the branch that failed.
 * - Another call failed with `compacted`. The cause may be an unknown compaction at an unseen revision.
 *
 * A `future-revision` error needs no such case, because no write can turn an existing revision into a future one.
 */
function lastRelevantRevision(calls: readonly StoreCall[], newestSeen: number): number {
  const unknownWrites = calls.filter(({ operation, outcome }) => outcome === 'unknown' && isWritingRequest(operation))
  // Each unknown write may have created one more revision after the newest that was seen.
  const highestPossible = newestSeen + unknownWrites.length

  const failedCalls = calls.filter(({ outcome, result }) => outcome === 'ok' && result?.type === 'error')
  if (failedCalls.some(({ operation }) => operation.type === 'txn')) return highestPossible

  const hasCompactedError = failedCalls.some(({ result }) => result?.type === 'error' && result.error === 'compacted')
  if (!hasCompactedError) return newestSeen

  // The second case: go up to the highest unknown compaction whose revision can have existed.
  return calls.reduce((last, { operation, outcome }) => {
    const isCompaction = outcome === 'unknown' && operation.type === 'compact' && operation.revision <= highestPossible
    return isCompaction ? Math.max(last, operation.revision) : last
  }, newestSeen)
}

/**
 * Merges all observations that were made at the same instant, as when a whole log is read at the end of a test. The
 * model can then check them in one pass over the revisions.
 */
function mergeObservations(calls: readonly StoreCall[]): readonly StoreCall[] {
  const revisionsByInstant = new Map<number, Revision[]>()
  for (const { operation, invoked } of calls) {
    if (operation.type !== 'observe') continue
    const seen = revisionsByInstant.get(invoked) ?? []
    seen.push(...operation.seen)
    revisionsByInstant.set(invoked, seen)
  }

  return calls.flatMap((call) => {
    const { operation, invoked } = call
    if (operation.type !== 'observe') return [call]

    // The first observation of an instant takes all revisions out of the map. Later ones find none, and are dropped.
    const seen = revisionsByInstant.get(invoked)
    revisionsByInstant.delete(invoked)
    if (seen === undefined) return []

    // The other observations of this instant, if there are any, have added no revision.
    const hasNothingToMerge = seen.length === operation.seen.length
    if (hasNothingToMerge) return [call]

    const revision = seen.reduce((highest, observed) => Math.max(highest, observed.revision), 0)
    return [{ ...call, operation: { type: 'observe', seen }, result: { type: 'observe', revision } }]
  })
}
