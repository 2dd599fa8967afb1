import { entriesMax } from './capacity.ts'
import { checkLeaseGrant, checkTxn, spaceOf } from '../requests/checks.ts'
import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import type { CallerOperation, Operation, UsersChange } from '../requests/operation-types.ts'
import type { RequestOp } from '../../wire/requests.ts'
import type { Store } from '../store.ts'
import { bytesOfChange, bytesOfUsers } from '../auth/users-size.ts'
import { copiedBy, workLimit, workOf } from './work.ts'

const mebibyte = 1024 * 1024

/** This much work is always allowed, so most operations are unaffected by the others in their command. */
const littleWork = 200

/**
 * The limits of a store that has a budget. They are not configurable: members with different limits would apply
 * different operations, and so would a member that replays its log after the limits changed.
 */
export const budgetLimits: Readonly<
  Record<
    'storeBytes' | 'keyBytes' | 'operations' | 'leases' | 'leasedKeys' | 'alarms' | 'usersBytes' | 'sessionLength',
    number
  >
> = {
  /** The total size of the readable changes. */
  storeBytes: 2048 * mebibyte,
  /** The maximum key length. At startup, keys are sorted in steps with a fixed number of keys each. */
  keyBytes: 16 * 1024,
  /** Per command. An honest member batches at most half as many. */
  operations: 10_000,
  leases: 1_000_000,
  leasedKeys: entriesMax,
  alarms: 256,
  /** The total size of all users, roles and permissions. */
  usersBytes: 4 * mebibyte,
  /** The combined length of a session's ID and its user's name. */
  sessionLength: 512,
}

/**
 * Limits the time and memory that one decided command can use. A Byzantine member can skip the proposer's checks, so
 * every member makes these checks before it applies an operation. They read only state that is equal on all members,
 * and never depend on caches or on how much the store has reclaimed.
 */
export class Budget {
  private readonly limits: typeof budgetLimits
  private operations = 0
  private work = 0
  private leaseCheckpoints = 0

  constructor(limits: typeof budgetLimits = budgetLimits) {
    this.limits = limits
  }

  /**
   * Returns false if the command should wait for memory to be reclaimed. A Byzantine member can write and compact
   * faster than incremental reclaiming frees memory, and nothing is freed while the log has readers.
   */
  beginCommand(store: Store): boolean {
    this.operations = 0
    this.work = 0
    this.leaseCheckpoints = 0
    return store.sizeBytes <= 1.25 * this.limits.storeBytes || !store.reclaim(Infinity)
  }

  /** Whether the command may contain another operation. Malformed operations count too. */
  takesMore(): boolean {
    return ++this.operations <= this.limits.operations
  }

  /** Returns an error if the command's next operation must not be applied. */
  refuse(store: Store, operation: Operation): StoreError | undefined {
    const asked = operation.type === 'caller' ? operation.operation : operation
    const unchecked = asked.type === 'txn' ? checkTxn(asked) : undefined
    if (unchecked !== undefined) return unchecked
    const most = Math.max(littleWork, workLimit - this.work)
    const work = workOf(store, operation, most)
    // Estimating the work of a rejected operation takes time too.
    this.work += work <= most ? work : most / 8
    return work <= most ? this.checkRoom(store, asked) : errors.overBudget
  }

  private checkRoom(store: Store, operation: CallerOperation['operation']): StoreError | undefined {
    const { limits } = this
    switch (operation.type) {
      case 'put':
      case 'txn':
        if (longestKey(operation) > limits.keyBytes) return errors.keyTooLong
        if (store.leases.keyCount >= limits.leasedKeys && spaceOf(operation) > 0) return errors.noSpace
        return this.hasRoomFor(store, spaceOf(operation) + copiedBy(store, operation)) ? undefined : errors.noSpace
      case 'leaseGrant':
        return store.leases.count < limits.leases ? checkLeaseGrant(operation.ttlSeconds) : errors.noSpace
      case 'alarm': {
        const isNew = operation.on && store.alarms.find(operation.alarm, operation.member) === undefined
        return isNew && store.alarms.list.length >= limits.alarms ? errors.noSpace : undefined
      }
      case 'users':
        return this.hasRoomForUsers(store, operation.change) ? undefined : errors.tooManyUsers
      case 'session':
        return operation.id.length + operation.user.length > limits.sessionLength ? errors.nameTooLong : undefined
      case 'leaseCheckpoint':
        // A checkpoint may visit every lease. It does not count as work, because earlier releases skip it and all
        // members must count the same.
        return ++this.leaseCheckpoints > 1 ? errors.overBudget : undefined
      case 'deleteRange':
      case 'compact':
      case 'leaseRevoke':
      case 'leaseExpire':
      case 'leaseLead':
      case 'leaseAsk':
      case 'leaseRenew':
      case 'leaseRegrant':
      case 'leaseTell':
      case 'upgrade':
      case 'hashRequest':
      case 'hashReport':
      case 'nothing':
        return undefined
    }
  }

  private hasRoomFor({ log, compacted }: Store, bytes: number): boolean {
    const most = this.limits.storeBytes - bytes
    // `log.size` differs between members, but it is an upper bound on the readable size, which is slow to compute.
    return bytes === 0 || log.size <= most || log.readableSize(compacted) <= most
  }

  private hasRoomForUsers({ users }: Store, change: UsersChange): boolean {
    const added = bytesOfChange(change)
    return added === 0 || bytesOfUsers(users) + added <= this.limits.usersBytes
  }
}

/** The length of the longest key that the operation puts. */
function longestKey(op: RequestOp): number {
  if (op?.type === 'txn') return Math.max(0, ...op.success.map(longestKey), ...op.failure.map(longestKey))
  return op?.type === 'put' ? op.key.length : 0
}
