import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { Store } from '../store.ts'
import { withoutCaller } from '../operations/operation-types.ts'
import { rowOf } from '../operations/table.ts'
import { budgetLimits } from './budget-limits.ts'
import { workLimit, workOfPermissions } from './work.ts'

/**
 * Work is counted in visits to a key, and all operations of a command share `workLimit`. Even after that is used up,
 * each operation may use this much. So an ordinary one is not rejected just because it follows expensive ones.
 */
const guaranteedWork = 200
/**
 * The memory of compacted revisions is freed gradually, so the store may be larger than its size limit for a while.
 * Beyond this multiple of the limit, commands wait until that memory is freed.
 */
const unreclaimedFactor = 1.25

/**
 * Limits the time and memory that one command can use in Byzantine mode. A command is one entry of the replicated log,
 * and holds many operations. `ReplicatedStore` calls `beginCommand` for each command, and then `takesMore` and `refuse`
 * for each of its operations.
 *
 * Normally, a request is checked by the member that proposes it. A faulty member can skip those checks, so here every
 * member checks each operation before applying it. All must reach the same verdict. So an operation is rejected only
 * because of state that is equal on all members, and never because of a cache or of how much memory has been freed.
 * A member that is short of memory may only delay a command, which does not change the command's result.
 */
export class Budget {
  private readonly limits: typeof budgetLimits
  /** The number of operations in the current command so far. */
  private operations = 0
  /** The work that those operations have used. */
  private work = 0
  /** Some types of operation are allowed only once per command. These are the ones that this command has used. */
  private usedOnce: Operation['type'][] = []

  constructor(limits: typeof budgetLimits = budgetLimits) {
    this.limits = limits
  }

  /**
   * Resets the budget for a new command. Returns true if the command may be applied now, and false if it must wait for
   * memory to be freed.
   *
   * A faulty member can write and compact faster than the store's gradual reclaiming frees the old revisions. If the
   * store has grown too large, everything is therefore reclaimed at once. That fails only while a reader, such as a
   * snapshot in progress, still uses the old revisions.
   */
  beginCommand(store: Store): boolean {
    this.operations = 0
    this.work = 0
    this.usedOnce = []

    if (store.sizeBytes <= unreclaimedFactor * this.limits.storeBytes) return true
    const isStillReclaiming = store.reclaim(Infinity)
    return !isStillReclaiming
  }

  /** Counts one more operation, even a malformed one. Returns true if the command may have that many. */
  takesMore(): boolean {
    return ++this.operations <= this.limits.operations
  }

  /**
   * Charges the command's next operation to the budget. Returns an error to reject it, or undefined to apply it.
   *
   * Suppose that a command has 800,000 units left. An operation that needs 1,000,000 is rejected, and is charged
   * 100,000 for its estimate. One that needs 700,000 still fits. After that, only those within `guaranteedWork` pass.
   */
  refuse(store: Store, operation: Operation): StoreError | undefined {
    // An authenticated request is wrapped in a `caller` operation, which adds the name of the user.
    const unwrapped = withoutCaller(operation)

    // Each type of operation has some of these rules, which are used in this order:
    // - `validate` rejects an operation whose work cannot be estimated cheaply.
    // - `work` estimates its work.
    // - `leases` lists the leases that it names. The user's permission must be checked for each of their keys.
    // - `isOncePerCommand` allows only one such operation in a command.
    // - `limit` rejects an operation that would grow the state beyond a fixed limit.
    const { budget: rules } = rowOf(unwrapped)
    const invalid = rules.validate?.(unwrapped)
    if (invalid !== undefined) return invalid

    const allowedWork = Math.max(guaranteedWork, workLimit - this.work)
    let work = rules.work?.(store, unwrapped) ?? 0
    // The last argument is the work that is left. The estimate stops early once it exceeds that.
    if (operation.type === 'caller')
      work += workOfPermissions(store, operation.user, rules.leases?.(unwrapped) ?? [], allowedWork - work)

    // An operation that is rejected for too much work is not applied, but estimating its work has taken time too. So it
    // is charged an eighth of what was allowed.
    this.work += work <= allowedWork ? work : allowedWork / 8
    if (work > allowedWork) return errors.overBudget

    if (rules.isOncePerCommand === true) {
      if (this.usedOnce.includes(unwrapped.type)) return errors.overBudget
      this.usedOnce.push(unwrapped.type)
    }

    return rules.limit?.(store, unwrapped, this.limits)
  }
}
