import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { Store } from '../store.ts'
import { withoutCaller } from '../operations/operation-types.ts'
import { rowOf } from '../operations/table.ts'
import { budgetLimits } from './budget-limits.ts'
import { workLimit, workOfPermissions } from './work.ts'

/**
 * An operation may always use this much work, even after its command has used up `workLimit`. So most operations are
 * unaffected by the others in their command. The unit of work is one visit to a key (see work.ts).
 */
const littleWork = 200
/** How far the store may exceed its size limit, through changes that are not reclaimed yet, before commands wait. */
const unreclaimedFactor = 1.25

/**
 * Limits the time and memory that one decided command can use. A command is one entry of the replicated log, and holds
 * many operations. `ReplicatedStore` calls `beginCommand` for each command, and `takesMore` and `refuse` for each of
 * its operations.
 *
 * A Byzantine member can skip the proposer's checks, so every member makes these checks before it applies an operation.
 * The checks that reject an operation read only state that is equal on all members, and never depend on caches or on
 * how much the store has reclaimed.
 */
export class Budget {
  private readonly limits: typeof budgetLimits
  /** The number of operations in the current command so far, and the work that they have used. */
  private operations = 0
  private work = 0
  /** Some types of operation are allowed only once per command. These are the ones that this command has used. */
  private usedOnce: Operation['type'][] = []

  constructor(limits: typeof budgetLimits = budgetLimits) {
    this.limits = limits
  }

  /**
   * Resets the budget. Returns true if the command may be applied now, and false if it should wait for memory to be
   * reclaimed. A Byzantine member can write and compact faster than incremental reclaiming frees memory, and nothing is
   * freed while the log has readers.
   */
  beginCommand(store: Store): boolean {
    this.operations = 0
    this.work = 0
    this.usedOnce = []

    if (store.sizeBytes <= unreclaimedFactor * this.limits.storeBytes) return true
    const isStillReclaiming = store.reclaim(Infinity)
    return !isStillReclaiming
  }

  /** Counts one more operation, even a malformed one. Returns false if the command now has too many. */
  takesMore(): boolean {
    return ++this.operations <= this.limits.operations
  }

  /** Charges the command's next operation to the budget. Returns an error to reject it, or undefined to apply it. */
  refuse(store: Store, operation: Operation): StoreError | undefined {
    // A `caller` operation wraps another one with the name of its user. The table of operations has a row for each
    // type, with that type's budget rules.
    const bare = withoutCaller(operation)
    const { budget } = rowOf(bare)
    const invalid = budget.validate?.(bare)
    if (invalid !== undefined) return invalid

    const allowedWork = Math.max(littleWork, workLimit - this.work)
    let work = budget.work?.(store, bare) ?? 0
    if (operation.type === 'caller')
      work += workOfPermissions(store, operation.user, budget.leases?.(bare) ?? [], allowedWork - work)

    // Estimating the work of a rejected operation takes time too, so it is charged an eighth of what was allowed.
    this.work += work <= allowedWork ? work : allowedWork / 8
    if (work > allowedWork) return errors.overBudget

    if (budget.isOncePerCommand === true) {
      if (this.usedOnce.includes(bare.type)) return errors.overBudget
      this.usedOnce.push(bare.type)
    }

    return budget.limit?.(store, bare, this.limits)
  }
}
