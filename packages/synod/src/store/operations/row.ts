import type { Reader, Writer } from '../../core/index.ts'
import type { StoreError } from '../errors.ts'
import type { Alarms } from '../limits/alarms.ts'
import type { BudgetLimits } from '../limits/budget-limits.ts'
import type { StoreState } from '../limits/work.ts'
import type { Caller } from './operation-types.ts'

/**
 * Identifies a type of operation in the log: a kind from 0 to 15, which for 14 and 15 may have a subkind. All 16 kinds
 * are taken, so a new operation gets the next subkind of kind 15.
 */
export type Code = readonly [kind: number] | readonly [kind: 14 | 15, subkind: number]

/**
 * One row of the table of operations (table.ts). It describes how a type of operation is encoded, and when it is
 * rejected. The operation's effect is in `Store.run`.
 *
 * `permission`, `alarm` and the functions in `budget` are checks. A check returns an error to reject the operation, or
 * undefined to allow it. Every member runs the checks when it applies the operation, and all must reach the same
 * result. So a check may read only replicated state, and must not change once it is released.
 */
export interface OperationRow<Op> {
  /** A code is never reused. */
  readonly code: Code
  /**
   * The cluster level that the operation needs. The level says which features all members support. A member on an older
   * release skips an operation that it does not know, so a new operation must normally wait for a level at which all
   * members know it. Use 0 if all releases know the operation, or if it does no harm that some members skip it.
   */
  readonly level: number
  /** Writes the fields after the code. */
  write(out: Writer, operation: Op): void
  /** Reads the fields in the same order. Throws `Malformed` if they are invalid. */
  read(input: Reader): Op
  /** Checks the user's rights, while authentication is enabled. There is no caller if a member acts on its own. */
  permission(store: StoreState, caller: Caller | undefined, operation: Op): StoreError | undefined
  /** Checks whether an active alarm, such as NOSPACE, forbids the operation. Called only while there is one. */
  alarm(alarms: Alarms, operation: Op): StoreError | undefined
  readonly budget: OperationBudget<Op>
}

/**
 * In Byzantine mode, the member that proposes an operation may be malicious. So every member estimates the operation's
 * cost, and rejects it if it would take too much time or memory. The parts below are used in this order.
 */
export interface OperationBudget<Op> {
  /** Rejects an operation whose work cannot be estimated cheaply. */
  validate?(operation: Op): StoreError | undefined
  /** Estimates the work that depends on the store's contents. The unit is one visit to a key. */
  work?(store: StoreState, operation: Op): number
  /** The leases that the operation names. The permission check visits all their keys, which also counts as work. */
  leases?(operation: Op): readonly bigint[]
  /** Set if a command (one entry of the replicated log) may contain only one operation of this type. */
  readonly isOncePerCommand?: true
  /** Rejects an operation that would grow the state beyond a fixed limit. */
  limit?(store: StoreState, operation: Op, limits: BudgetLimits): StoreError | undefined
  /**
   * Set if the state that the operation adds does not count toward the storage quota. Nothing else would limit that
   * state, so the proposer checks this budget even outside Byzantine mode.
   */
  readonly isOutsideQuota?: true
  /**
   * Set if the operation must not be sent on behalf of a user. For a user's operation, the permission check counts
   * toward the work of the whole command. A member on an older release would skip the operation and not count that
   * work. Members could then disagree on whether the command's later operations are within the budget.
   */
  readonly forbidsCaller?: true
}
