import { interval } from '../mvcc/key-text.ts'
import type { CallerOperation, Operation } from '../requests/operation-types.ts'
import type { RangeRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'
import type { Store } from '../store.ts'
import { bytesOfRights, bytesOfUsers } from '../auth/users-size.ts'

// Estimates the work that an operation causes beyond decoding: the part that depends on the state, which a small
// request can make large. The unit is one visit to a key. Building the response does not count, because only the
// proposer does that.

/** The limit for one command, which takes about a second. */
export const workLimit = 2_000_000

/** The cost of one pass over the log. Log lengths differ between members, so the cost is a constant. */
const pass = workLimit / 8

/** Comparing this many bytes counts as one unit. */
const bytesCompared = 64
/**
 * Copying this many bytes counts as one unit. Copies stay in memory, so a command may copy no more than it could carry.
 */
const bytesCopied = 8

/** The work of a checked operation. Counting takes time too, so it stops above `most`. */
export function workOf(store: Store, operation: Operation, most: number): number {
  if (operation.type !== 'caller') return workOfAsked(store, operation)
  const work = workOfAsked(store, operation.operation)
  return work + workOfRights(store, operation, most - work)
}

function workOfAsked(store: Store, operation: CallerOperation['operation']): number {
  // The store deletes in steps, and each key only once. With prev_kv the keys still count, because members of every
  // release must reject the same operations.
  if (operation.type === 'deleteRange') return operation.prevKv ? keysIn(store, operation) : 0
  if (operation.type === 'put' || operation.type === 'txn') return workOfOp(store, operation)
  if (operation.type === 'compact') return pass
  if (operation.type !== 'users') return 0
  return bytesOfUsers(store.users) / bytesCompared + store.users.sessions.size
}

function workOfOp(store: Store, op: RequestOp): number {
  switch (op?.type) {
    case 'put':
      return copiedBy(store, op) / bytesCopied
    case 'deleteRange':
      return keysIn(store, op)
    case 'range':
      // Each member counts the range's keys (see `txnKeysMax`). For a past revision, that reads the log.
      return op.revision > 0 && op.revision < store.revision && op.rangeEnd.length > 0 ? pass : 0
    case 'txn':
      return workOfComparisons(store, op) + ofLargerBranch(op, (one) => workOfOp(store, one))
    case undefined:
      return 0
  }
}

function workOfComparisons(store: Store, { compare }: TxnRequest): number {
  let work = 0
  for (const one of compare) {
    const bytes = one.operand?.field === 'value' ? one.operand.bytes.length : 0
    work += keysIn(store, one) * (1 + bytes / bytesCompared)
  }
  return work
}

/** Looking up a single key counts as no work. */
function keysIn({ tree }: Store, { key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): number {
  if (rangeEnd.length === 0) return 0
  const { start, end } = interval(key, rangeEnd)
  return tree.countBetween(start, end)
}

/** How many bytes of existing values are copied by puts with `ignore_value`. */
export function copiedBy(store: Store, op: RequestOp): number {
  if (op?.type === 'txn') return ofLargerBranch(op, (one) => copiedBy(store, one))
  if (op?.type !== 'put' || !op.ignoreValue) return 0
  const place = store.table.current(store.find(op.key))
  return place === 0 ? 0 : store.log.pageOf(place).value(place).length
}

function ofLargerBranch({ success, failure }: TxnRequest, amount: (op: RequestOp) => number): number {
  return Math.max(...[success, failure].map((branch) => branch.reduce((sum, op) => sum + amount(op), 0)))
}

/** The work of the checks in `rights.ts`. A user other than root needs permission on every key of a lease. */
function workOfRights(store: Store, { user: name, operation }: CallerOperation, most: number): number {
  const { users, leases } = store
  const user = users.enabled ? users.users.get(name) : undefined
  if (user === undefined) return 0
  if (users.isRoot(user)) return user.roles.length
  let work = bytesOfRights(users, user) / bytesCompared
  for (const id of leasesIn(operation)) {
    const lease = leases.get(id)
    work += lease?.attached.size ?? 0
    if (work > most) break
    // Count the whole lease, because members may hold its keys in different orders.
    work += (lease?.keyBytes ?? 0) / bytesCompared
  }
  return work
}

function leasesIn(operation: CallerOperation['operation'] | RequestOp): bigint[] {
  if (operation?.type === 'txn') return [...operation.success, ...operation.failure].flatMap(leasesIn)
  if (operation?.type === 'put') return [operation.lease]
  return operation?.type === 'leaseRevoke' ? [operation.id] : []
}
