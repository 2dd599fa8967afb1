import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { interval } from '../mvcc/key-text.ts'
import type { KeyTree } from '../mvcc/key-tree.ts'
import { overlaps } from './overlaps.ts'
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../wire/requests.ts'
import { compareResults, compareTargets, sortOrders, sortTargets } from '../../wire/requests.ts'
import { changeOverhead } from '../mvcc/revisions.ts'

// The checks that a member makes before it _proposes_ a client's request, that is, writes it to the replicated log.
// Once a request is in the log, every member must apply it, so this is the last chance to reject a malformed one.
//
// Most checks look only at the request. A few also look at the proposing member's own store, such as its size. Each
// check returns an error, or undefined if the request may be proposed.

/** The default limit on the length of a transaction. `checkNestedTxn` defines how the length is counted. */
export const txnOperationsMax = 128

/** How deep transactions may nest, whatever the limit on operations. No member decodes a deeper one. */
export const txnDepthMax = 128

/**
 * The maximum number of keys that a transaction's ranges may read in total. The number of keys in a range can change
 * until the transaction is applied, so every member enforces this limit then.
 */
export const txnKeysMax = 1_000_000

/** The longest TTL of a lease, in seconds. */
export const leaseTtlMax = 9_000_000_000

/** Whether the value is one of an enum's numbers. */
function isOneOf(value: number, numbers: Readonly<Record<string, number>>): boolean {
  for (const number of Object.values(numbers)) if (number === value) return true
  return false
}

/** Checks a range request without looking at the state. Returns undefined if it is valid. */
export function checkRange(request: RangeRequest): StoreError | undefined {
  if (request.key.length === 0) return errors.emptyKey
  // Most requests have the default order, and need no further check.
  if (request.sortOrder === 0 && request.sortTarget === 0) return undefined

  const sortable = isOneOf(request.sortOrder, sortOrders) && isOneOf(request.sortTarget, sortTargets)
  return sortable ? undefined : errors.invalidSortOption
}

/** Checks a put without looking at the state. Returns undefined if it is valid. */
export function checkPut(request: PutRequest): StoreError | undefined {
  if (request.key.length === 0) return errors.emptyKey
  if (request.ignoreValue && request.value.length > 0) return errors.valueProvided
  if (request.ignoreLease && request.lease !== 0n) return errors.leaseProvided
  return undefined
}

/** Checks a deletion without looking at the state. Returns undefined if it is valid. */
export function checkDeleteRange(request: DeleteRangeRequest): StoreError | undefined {
  return request.key.length === 0 ? errors.emptyKey : undefined
}

/**
 * Checks both branches of a transaction, including nested ones. Returns undefined if it is valid.
 *
 * `compacted` is the revision of the local store's last compaction, or 0 if there was none. `operationsMax` limits the
 * transaction's length. Members may be configured with different limits, because only the proposing member enforces
 * its limit. The exception is Byzantine mode, in which every member checks the length again.
 */
export function checkTxn(
  request: TxnRequest,
  compacted = 0,
  operationsMax: number = txnOperationsMax,
): StoreError | undefined {
  const error = checkNestedTxn(request, operationsMax, 0)
  if (error !== undefined) return error
  if (overlaps(request)) return errors.duplicateKey

  // etcd rejects a read at a negative revision inside a transaction, with the error "compacted". The one exception is
  // revision -1 in a store that has never been compacted.
  //
  // etcd makes this check when it applies the chosen branch. Synod cannot, because members of all its releases must
  // apply a transaction in the same way. So the check is made here, where it has to cover both branches.
  const lowestRevision = compacted === 0 ? -1 : 0
  return readsBelow(request, lowestRevision) ? errors.compacted : undefined
}

/** Whether the operation, or any that is nested in it, reads at a revision below `least`. */
function readsBelow(op: RequestOp, least: number): boolean {
  if (op?.type === 'range') return op.revision < least
  if (op?.type !== 'txn') return false
  return [op.success, op.failure].some((branch) => branch.some((nested) => readsBelow(nested, least)))
}

/**
 * Rejects a transaction whose comparisons, in both branches together, would visit so many keys that every member would
 * stall. It must be rejected before it is proposed. Older releases apply such a transaction if it is in the log, and a
 * member that rejected it there would end up with different data.
 */
export function checkComparisons(request: TxnRequest, tree: KeyTree): StoreError | undefined {
  // Comparing each key once is allowed in a store of any size.
  return keysCompared(request, tree) > Math.max(txnKeysMax, tree.count) ? errors.tooManyKeys : undefined
}

function keysCompared({ compare, success, failure }: TxnRequest, tree: KeyTree): number {
  let keys = 0
  for (const { key, rangeEnd } of compare) {
    // A comparison of a single key is negligible.
    if (rangeEnd.length === 0) continue
    const { start, end } = interval(key, rangeEnd)
    keys += tree.countBetween(start, end)
  }

  for (const op of [...success, ...failure]) if (op?.type === 'txn') keys += keysCompared(op, tree)
  return keys
}

/**
 * Checks a transaction at one depth of nesting, and those nested in it.
 *
 * As in etcd, a transaction's length is that of the longest of its three lists. With a limit of 128, a transaction of
 * length 100 leaves 28 for each transaction that is nested in it. That remainder is passed down as `operationsLeft`.
 */
function checkNestedTxn(request: TxnRequest, operationsLeft: number, depth: number): StoreError | undefined {
  const length = Math.max(request.compare.length, request.success.length, request.failure.length)
  // At the maximum depth, a transaction must be empty, so nothing can be nested any deeper.
  const lengthMax = depth < txnDepthMax ? operationsLeft : 0
  if (length > lengthMax) return errors.tooManyOperations

  for (const compare of request.compare) {
    const error = checkCompare(compare)
    if (error !== undefined) return error
  }

  for (const branch of [request.success, request.failure]) {
    for (const op of branch) {
      const error = checkOp(op, operationsLeft - length, depth)
      if (error !== undefined) return error
    }
  }
  return undefined
}

function checkCompare(compare: Compare): StoreError | undefined {
  if (compare.key.length === 0) return errors.emptyKey
  if (!isOneOf(compare.result, compareResults)) return errors.invalidCompareResult
  return isOneOf(compare.target, compareTargets) ? undefined : errors.invalidCompareTarget
}

function checkOp(op: RequestOp, operationsLeft: number, depth: number): StoreError | undefined {
  switch (op?.type) {
    case 'range':
      return checkRange(op)
    case 'put':
      return checkPut(op)
    case 'deleteRange':
      return checkDeleteRange(op)
    case 'txn':
      return checkNestedTxn(op, operationsLeft, depth + 1)
    case undefined:
      // etcd returns this error for an empty operation.
      return errors.keyNotFound
  }
}

/** Checks a lease grant without looking at the state. Returns undefined if it is valid. */
export function checkLeaseGrant(ttlSeconds: number): StoreError | undefined {
  return ttlSeconds > leaseTtlMax ? errors.leaseTtlTooLarge : undefined
}

/** The requests whose need for space is estimated. Other operations, such as compactions, never need any. */
type SpaceRequest = RequestOp | { readonly type: 'leaseGrant' }

/** Whether the request uses space. Deletions, compactions and reads are accepted even when the store is full. */
export function takesSpace(request: SpaceRequest): boolean {
  return spaceOf(request) > 0
}

/** The space that a lease is assumed to take. */
const leaseBytes = 64

/** Estimates the bytes that the request adds. For a transaction, the larger branch counts at each level. */
export function spaceOf(request: SpaceRequest): number {
  switch (request?.type) {
    case 'put':
      return changeOverhead + request.key.length + request.value.length
    case 'leaseGrant':
      return leaseBytes
    case 'txn':
      return Math.max(spaceOfAll(request.success), spaceOfAll(request.failure))
    case 'range':
    case 'deleteRange':
    case undefined:
      return 0
  }
}

function spaceOfAll(branch: readonly RequestOp[]): number {
  let bytes = 0
  for (const op of branch) bytes += spaceOf(op)
  return bytes
}

/**
 * Rejects a request that would exceed the quota. The proposer makes this check, not the members that apply the request:
 * members may have different quotas and may have reclaimed different amounts, but must apply the same operations.
 */
export function checkQuota(request: SpaceRequest, sizeBytes: number, quotaBytes: number): StoreError | undefined {
  const bytes = spaceOf(request)
  return bytes > 0 && sizeBytes + bytes > quotaBytes ? errors.noSpace : undefined
}
