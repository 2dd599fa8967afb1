import type { Reader, Writer } from '../../core/index.ts'
import type { StoreError } from '../errors.ts'
import type { Alarms } from '../limits/alarms.ts'
import type { BudgetLimits } from '../limits/budget-limits.ts'
import type { StoreState } from '../limits/work.ts'
import type { Caller } from './operation-types.ts'

/**
 * Identifies an operation in the log. The kind has four bits, and kinds 14 and 15 are followed by a subkind. All 16
 * kinds are taken, so a new operation gets the next subkind of kind 15.
 */
export type Code = readonly [kind: number] | readonly [kind: 14 | 15, subkind: number]

/**
 * One row of the table of operations (table.ts). It describes a store operation, except for its effect, which is in
 * `Store.run`. Each check returns an error to reject the operation, or undefined to allow it. Every member runs the
 * checks when it applies the operation, so they may read only replicated state, and must not change once released.
 */
export interface OperationRow<Op> {
  /** A code is never reused. */
  readonly code: Code
  /**
   * The cluster level that the operation needs (see `levels.ts`). It is 0 if all releases can apply the operation, or if
   * it is safe for some members to skip it.
   */
  readonly level: number
  /** Writes the fields after the code. */
  write(out: Writer, operation: Op): void
  /** Reads the fields in the same order. Throws `Malformed` if they are invalid. */
  read(input: Reader): Op
  /** Called only while authentication is enabled. Operations that members originate have no caller. */
  permission(store: StoreState, caller: Caller | undefined, operation: Op): StoreError | undefined
  /** Called only while an alarm is active. */
  alarm(alarms: Alarms, operation: Op): StoreError | undefined
  readonly budget: OperationBudget<Op>
}

/** Bounds the time and memory that a Byzantine proposer can consume. `Budget` makes the checks in this order. */
export interface OperationBudget<Op> {
  /** Rejects an operation whose work cannot be estimated cheaply. */
  validate?(operation: Op): StoreError | undefined
  /** The work that depends on the state, in visits to a key. */
  work?(store: StoreState, operation: Op): number
  /** The leases whose keys the permission check visits. */
  leases?(operation: Op): readonly bigint[]
  /** Set if a command (one entry of the replicated log) may contain only one operation of this type. */
  readonly isOncePerCommand?: true
  /** Rejects an operation that would grow the state beyond a fixed limit. */
  limit?(store: StoreState, operation: Op, limits: BudgetLimits): StoreError | undefined
  /** Set if the added state does not count toward the quota. The proposer then checks the budget under every engine. */
  readonly isOutsideQuota?: true
  /**
   * Set if the operation must not be sent on behalf of a user, because earlier releases skip it. Checking a user's
   * permissions counts as work, and members of all releases must count the same work.
   */
  readonly forbidsCaller?: true
}
