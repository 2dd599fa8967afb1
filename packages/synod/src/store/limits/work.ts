import type { RangeRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'
import { interval } from '../mvcc/key-text.ts'
import type { Users } from '../auth/users.ts'
import type { Leases } from '../leases/leases.ts'
import type { Ranged } from '../requests/range-scan.ts'
import { bytesOfUserRoles, bytesOfUsers } from '../auth/users-size.ts'
import type { Alarms } from './alarms.ts'

// In Byzantine mode, a faulty member could stall the others with small requests that are expensive to apply, such as a
// comparison over a million keys. So `Budget` limits the work of each command, and these functions estimate it.
//
// The unit of work is one visit to a key. Only work that depends on the store's contents is counted. Decoding is not,
// because the request's size limits it. Building the response is not, because only the proposer does that.

/** The parts of the store that the checks of an operation may read. */
export interface StoreState extends Ranged {
  readonly users: Users
  readonly leases: Leases
  readonly alarms: Alarms
  readonly revision: number
  readonly compacted: number
}

/** The most work that one command (one entry of the replicated log) may cause. This much takes about a second. */
export const workLimit = 2_000_000

/**
 * The work that is charged for one pass over the revision log, the history of all keys. It is a constant, because all
 * members must charge the same, and the real length of the log differs between them. It allows a command eight passes.
 */
export const workOfLogPass: number = workLimit / 8

/** Comparing this many bytes counts as one unit. */
const bytesComparedPerUnit = 64
/**
 * Copying this many bytes counts as one unit. Copies stay in memory, so they are charged more than comparisons. At this
 * rate, `workLimit` allows 16 MB of copies, which is about as much as a command could have contained itself.
 */
const bytesCopiedPerUnit = 8

/** The work of one pass over all users and their sessions. */
export function workOfUsers({ users }: StoreState): number {
  return bytesOfUsers(users) / bytesComparedPerUnit + users.sessions.size
}

/** The work of a put, deletion, range or transaction. An empty operation in a transaction is undefined. */
export function workOfRequest(store: StoreState, op: RequestOp): number {
  switch (op?.type) {
    case 'put':
      return copiedBy(store, op) / bytesCopiedPerUnit
    case 'deleteRange':
      return keysIn(store, op)
    case 'range': {
      // Only the proposer reads the range, but every member counts its keys, to enforce the limit on the keys that a
      // transaction reads. Counting is cheap at the current revision, and for a single key. For several keys at a past
      // revision, it takes a pass over the log.
      const isPast = op.revision > 0 && op.revision < store.revision
      const isSingleKey = op.rangeEnd.length === 0
      return isPast && !isSingleKey ? workOfLogPass : 0
    }
    case 'txn':
      return workOfComparisons(store, op) + sumOfLargerBranch(op, (nested) => workOfRequest(store, nested))
    case undefined:
      return 0
  }
}

/**
 * A comparison visits each key in its range. If it compares values, each visit also compares the bytes of its operand.
 * For example, comparing 1,000 keys with a value of 128 bytes costs 1,000 × (1 + 128 / 64) = 3,000 units.
 */
function workOfComparisons(store: StoreState, { compare }: TxnRequest): number {
  let work = 0
  for (const comparison of compare) {
    const bytes = comparison.operand?.field === 'value' ? comparison.operand.bytes.length : 0
    work += keysIn(store, comparison) * (1 + bytes / bytesComparedPerUnit)
  }
  return work
}

/**
 * The number of existing keys in a range. A single key (an empty `rangeEnd`) gives 0: a request must name each such
 * key, so its size already limits those visits.
 */
export function keysIn({ tree }: StoreState, { key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): number {
  if (rangeEnd.length === 0) return 0
  const { start, end } = interval(key, rangeEnd)
  return tree.countBetween(start, end)
}

/**
 * How many bytes the operation copies. A put with `ignoreValue` keeps the key's value, by copying it to a new revision.
 */
export function copiedBy(store: StoreState, op: RequestOp): number {
  if (op?.type === 'txn') return sumOfLargerBranch(op, (nested) => copiedBy(store, nested))
  if (op?.type !== 'put' || !op.ignoreValue) return 0

  // The position of the key's current value in the revision log, or 0 if the key does not exist.
  const place = store.table.current(store.find(op.key))
  return place === 0 ? 0 : store.log.pageOf(place).value(place).length
}

/** Sums `amount` over each branch of a transaction, and returns the larger sum. Only one branch will run. */
function sumOfLargerBranch({ success, failure }: TxnRequest, amount: (op: RequestOp) => number): number {
  const sumOf = (branch: readonly RequestOp[]): number => branch.reduce((sum, op) => sum + amount(op), 0)
  return Math.max(sumOf(success), sumOf(failure))
}

/**
 * The work of checking the permissions of the user `name`, for a request that uses the leases in `leaseIds`. The user
 * needs permission on every key of those leases, so each key costs one visit plus the comparison of its bytes.
 *
 * Adding up the work takes time itself. So this stops early once the sum exceeds `allowedWork`, which is all that the
 * caller needs to know.
 */
export function workOfPermissions(
  store: StoreState,
  name: string,
  leaseIds: readonly bigint[],
  allowedWork: number,
): number {
  const { users, leases } = store
  const user = users.enabled ? users.users.get(name) : undefined
  if (user === undefined) return 0
  // For root, the only work is to find that role among the user's roles.
  if (users.isRoot(user)) return user.roles.length

  let work = bytesOfUserRoles(users, user) / bytesComparedPerUnit
  // All keys of a lease are charged, although the real check may stop at the first forbidden one. Members may hold the
  // keys in different orders, and must still compute the same work.
  for (const id of leaseIds) {
    const lease = leases.get(id)
    const keyCount = lease?.attached.size ?? 0
    work += keyCount
    if (work > allowedWork) break

    work += (lease?.keyBytes ?? 0) / bytesComparedPerUnit
  }
  return work
}

/** The lease IDs of all puts in the operation, in either branch. */
export function leasesIn(op: RequestOp): bigint[] {
  if (op?.type === 'txn') return [...op.success, ...op.failure].flatMap(leasesIn)
  return op?.type === 'put' ? [op.lease] : []
}
