import type { RequestOp } from '../../wire/requests.ts'
import { bytesOfChange, bytesOfUsers } from '../auth/users-size.ts'
import { errors, type StoreError } from '../errors.ts'
import type {
  AlarmOperation,
  LeaseGrantOperation,
  SessionOperation,
  UsersOperation,
} from '../operations/operation-types.ts'
import { checkLeaseGrant, spaceOf } from '../requests/checks.ts'
import { entriesMax } from './capacity.ts'
import { copiedBy, type StoreState } from './work.ts'

const mebibyte = 1024 * 1024

type LimitName =
  | 'storeBytes'
  | 'keyBytes'
  | 'operations'
  | 'leases'
  | 'leasedKeys'
  | 'alarms'
  | 'usersBytes'
  | 'sessionLength'

/**
 * The limits of a store in Byzantine mode, where a faulty member may propose anything. They are not configurable:
 * members with different limits would apply different operations, and so would a member that replays its log after the
 * limits changed.
 */
export const budgetLimits: Readonly<Record<LimitName, number>> = {
  /** The total size of all keys and values that can be read, including their past revisions. */
  storeBytes: 2048 * mebibyte,
  /**
   * The length of a key. A startup sorts the keys in steps of a fixed number of keys, and long keys make a step slow.
   */
  keyBytes: 16 * 1024,
  /** The number of operations in one log entry. An honest member batches at most half as many. */
  operations: 10_000,
  /** The number of leases. */
  leases: 1_000_000,
  /** The number of keys that are attached to leases. */
  leasedKeys: entriesMax,
  /** The number of active alarms. */
  alarms: 256,
  /** The total size of all users, roles and permissions. */
  usersBytes: 4 * mebibyte,
  /** The combined length of a login session's ID and its user's name. */
  sessionLength: 512,
}

export type BudgetLimits = typeof budgetLimits

/** The error that rejects an operation, or undefined if it is within the limits. */
type Refusal = StoreError | undefined

// Each function below checks one kind of operation, and returns an error if it would exceed one of the limits. In
// Byzantine mode, every member makes that check just before it applies the operation.

export function limitKeys(store: StoreState, request: RequestOp, limits: BudgetLimits): Refusal {
  if (longestKey(request) > limits.keyBytes) return errors.keyTooLong

  // `spaceOf` is the number of bytes that the request adds. At the limit for leased keys, every request that adds bytes
  // is refused, whether or not it names a lease. A request that adds none, such as a deletion, must still pass.
  if (store.leases.keyCount >= limits.leasedKeys && spaceOf(request) > 0) return errors.noSpace

  // A put with `ignore_value` also copies the key's existing value.
  const addedBytes = spaceOf(request) + copiedBy(store, request)
  return hasSpaceFor(store, addedBytes, limits) ? undefined : errors.noSpace
}

function hasSpaceFor({ log, compacted }: StoreState, bytes: number, limits: BudgetLimits): boolean {
  const sizeAllowed = limits.storeBytes - bytes
  // The limit applies to the size of what can still be read after the last compaction. That is equal on all members,
  // but slow to compute. `log.size` also counts what this member has not freed yet, so it is never smaller. If even
  // `log.size` is within the limit, the slow computation can be skipped.
  return bytes === 0 || log.size <= sizeAllowed || log.readableSize(compacted) <= sizeAllowed
}

/** The length of the longest key that the operation puts. */
function longestKey(op: RequestOp): number {
  if (op?.type === 'txn') return Math.max(0, ...op.success.map(longestKey), ...op.failure.map(longestKey))
  return op?.type === 'put' ? op.key.length : 0
}

/** Limits the number of leases, and the TTL of the new one. */
export function limitLeases({ leases }: StoreState, grant: LeaseGrantOperation, limits: BudgetLimits): Refusal {
  return leases.count < limits.leases ? checkLeaseGrant(grant.ttlSeconds) : errors.noSpace
}

export function limitAlarms({ alarms }: StoreState, operation: AlarmOperation, limits: BudgetLimits): Refusal {
  // `on` is true to raise the alarm, and false to clear it.
  const isNew = operation.on && alarms.find(operation.alarm, operation.member) === undefined
  return isNew && alarms.list.length >= limits.alarms ? errors.noSpace : undefined
}

export function limitUsers({ users }: StoreState, { change }: UsersOperation, limits: BudgetLimits): Refusal {
  // A change that adds nothing, such as a deletion, must pass even at the limit.
  const added = bytesOfChange(change)
  return added === 0 || bytesOfUsers(users) + added <= limits.usersBytes ? undefined : errors.tooManyUsers
}

export function limitSession(_: StoreState, { id, user }: SessionOperation, limits: BudgetLimits): Refusal {
  return id.length + user.length > limits.sessionLength ? errors.nameTooLong : undefined
}
