import type { Call } from '../call.ts'
import type { Change } from '../history.ts'
import type { Revision, StoreOperation, StoreRequest, StoreResponse, StoreResult } from './store-operations.ts'
import { contains } from './store-run.ts'

type StoreCall = Call<StoreOperation, StoreResult>

/**
 * The `store` model's `prepare` step, which runs before the search and spares it most choices.
 *
 * It narrows down the writes with an unknown outcome, using responses and observations (such as watch events). Each
 * revision was created by one write. So a revision that no completed write created is a _gap_, which an unknown write
 * must have filled. A write fits a gap unless that revision was observed with changes that the write cannot make.
 *
 * An unknown write that fits no gap had no visible effect, and is dropped. Each other one becomes a `within` operation,
 * which lists the gaps that it may have filled.
 *
 * etcd patches its histories for the same purpose. Unlike etcd, this never invents a return time for a write: it stays
 * open, whenever it was observed (etcd#19303, #19579).
 */
export function patch(all: readonly StoreCall[], firstRevision: number): readonly StoreCall[] {
  const calls = withoutIdleCompactions(all)

  // Collect the revisions that completed writes created, and the changes that were observed.
  const created = new Set<number>()
  const observedChanges = new Map<number, readonly Change[]>()
  let newest = firstRevision
  for (const { operation, result, outcome } of calls) {
    if (outcome !== 'ok') continue
    if (operation.type === 'observe') {
      for (const { revision, changes } of operation.seen) observedChanges.set(revision, changes)
    }
    if (result === undefined || result.type === 'error') continue
    newest = Math.max(newest, result.revision)
    if (hasWritten(result)) created.add(result.revision)
  }

  // A call creates at most one revision, however high the revisions in the responses are.
  const length = Math.min(lastRelevantRevision(calls, newest) - firstRevision, calls.length)
  const gaps = Array.from({ length }, (_, i) => firstRevision + 1 + i).filter((revision) => !created.has(revision))

  return mergeObservations(calls).flatMap((call) => {
    const { operation, result, outcome } = call
    // Only calls without any result are narrowed down. An unknown read has no effect, and is dropped.
    if (outcome !== 'unknown' || result !== undefined || operation.type === 'compact') return [call]
    if (!isWriter(operation)) return []

    const revisions = gaps.filter((revision) => {
      const changes = observedChanges.get(revision)
      return changes === undefined || canMake(operation, changes)
    })
    return revisions.length === 0 ? [] : [{ ...call, operation: { type: 'within', request: operation, revisions } }]
  })
}

/**
 * Drops compactions with an unknown outcome that explain no error. Such a compaction shows only in a later error for a
 * revision that it would have compacted, and that no completed compaction accounts for. Any other one can only conflict
 * with later responses, so we may assume that it did not happen.
 */
function withoutIdleCompactions(calls: readonly StoreCall[]): readonly StoreCall[] {
  const completed = calls.filter(({ result }) => result?.type === 'compact')
  const unexplainedErrors = calls.filter((call) => {
    if (call.result?.type !== 'error' || call.result.error !== 'compacted') return false
    return !completed.some((compaction) => compaction.returned < call.invoked && mayExplain(compaction, call))
  })

  return calls.filter((call) => {
    if (call.outcome !== 'unknown' || call.operation.type !== 'compact') return true
    return unexplainedErrors.some((refusal) => refusal.returned >= call.invoked && mayExplain(call, refusal))
  })
}

/**
 * Whether the compaction may have caused the `compacted` error of the other call. A failed transaction does not show
 * which revision it read, so any unknown compaction may explain it, and no completed one does for certain.
 */
function mayExplain(compaction: StoreCall, { operation }: StoreCall): boolean {
  const compactedRevision = compaction.operation.type === 'compact' ? compaction.operation.revision : 0
  if (operation.type === 'compact') return operation.revision <= compactedRevision
  if (operation.type === 'get') return (operation.revision ?? 0) < compactedRevision
  return compaction.outcome === 'unknown'
}

/**
 * Returns the last revision for which it can matter which write created it. Usually that is `newest`, the highest
 * revision in any response: a later one comes after all responses that have a revision, or does not affect them.
 *
 * Errors have no revision, so they can depend on later ones:
 *
 * - Any write may have made a transaction take the branch that failed.
 * - A `compacted` error may come from an unknown compaction at a revision that no client saw.
 *
 * A `future-revision` error needs no such case, because no write can turn an existing revision into a future one.
 */
function lastRelevantRevision(calls: readonly StoreCall[], newest: number): number {
  const unknownWrites = calls.filter(({ operation, outcome }) => outcome === 'unknown' && isWriter(operation))
  const highestPossible = newest + unknownWrites.length

  const refused = calls.filter(({ outcome, result }) => outcome === 'ok' && result?.type === 'error')
  if (refused.some(({ operation }) => operation.type === 'txn')) return highestPossible
  if (!refused.some(({ result }) => result?.type === 'error' && result.error === 'compacted')) return newest

  return calls.reduce((last, { operation, outcome }) => {
    const isCompaction = outcome === 'unknown' && operation.type === 'compact' && operation.revision <= highestPossible
    return isCompaction ? Math.max(last, operation.revision) : last
  }, newest)
}

/** Whether the result shows that its operation created a revision. */
export function hasWritten(result: StoreResult): boolean {
  return result.type !== 'error' && result.type !== 'compact' && result.type !== 'observe' && isWrite(result)
}

function isWrite(response: StoreResponse): boolean {
  switch (response.type) {
    case 'get':
      return false
    case 'put':
      return true
    case 'delete':
      return response.deleted > 0
    case 'txn':
      return response.responses.some(isWrite)
  }
}

/** Whether this is a client's request that may make a revision. */
function isWriter(operation: StoreOperation): operation is StoreRequest {
  return (
    operation.type !== 'compact' && operation.type !== 'observe' && operation.type !== 'within' && canWrite(operation)
  )
}

function canWrite(request: StoreRequest): boolean {
  if (request.type === 'txn') return [...request.success, ...request.failure].some(canWrite)
  return request.type !== 'get'
}

/** Whether the request could have created a revision with these changes. */
function canMake(request: StoreRequest, changes: readonly Change[]): boolean {
  if (request.type === 'put' && changes.length !== 1) return false
  return changes.every((change) => canChange(request, change))
}

function canChange(request: StoreRequest, change: Change): boolean {
  switch (request.type) {
    case 'get':
      return false
    case 'put':
      return change.type === 'put' && change.key === request.key && change.value === request.value
    case 'delete':
      return change.type === 'delete' && contains(request.key, request.end, change.key)
    case 'txn':
      return [...request.success, ...request.failure].some((nested) => canChange(nested, change))
  }
}

/** Observations at one instant, as from a log that is read at the end, are checked in one pass over the revisions. */
function mergeObservations(calls: readonly StoreCall[]): readonly StoreCall[] {
  const seenAt = new Map<number, Revision[]>()
  for (const { operation, invoked } of calls) {
    if (operation.type !== 'observe') continue
    const seen = seenAt.get(invoked) ?? []
    seen.push(...operation.seen)
    seenAt.set(invoked, seen)
  }

  return calls.flatMap((call) => {
    const { operation, invoked } = call
    if (operation.type !== 'observe') return [call]
    // The first observation of an instant takes all its revisions, and the later ones are dropped.
    const seen = seenAt.get(invoked)
    seenAt.delete(invoked)
    if (seen === undefined) return []
    if (seen.length === operation.seen.length) return [call]

    const revision = seen.reduce((most, one) => Math.max(most, one.revision), 0)
    return [{ ...call, operation: { type: 'observe', seen }, result: { type: 'observe', revision } }]
  })
}
