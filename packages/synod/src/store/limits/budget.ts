import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { Store } from '../store.ts'
import { withoutCaller } from '../operations/operation-types.ts'
import { rowOf } from '../operations/table.ts'
import { budgetLimits } from './budget-limits.ts'
import { workLimit, workOfPermissions } from './work.ts'

/** This much work is always allowed, so most operations are unaffected by the others in their command. */
const littleWork = 200
/** How far the store may exceed its size limit, through changes that are not reclaimed yet, before commands wait. */
const unreclaimedFactor = 1.25

/**
 * Limits the time and memory that one decided command can use. A Byzantine member can skip the proposer's checks, so
 * every member makes these checks before it applies an operation. They read only state that is equal on all members,
 * and never depend on caches or on how much the store has reclaimed.
 */
export class Budget {
  private readonly limits: typeof budgetLimits
  private operations = 0
  private work = 0
  /** The operations in this command that it may contain only once. */
  private usedOnce: Operation['type'][] = []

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
    this.usedOnce = []

    if (store.sizeBytes <= unreclaimedFactor * this.limits.storeBytes) return true
    const isStillReclaiming = store.reclaim(Infinity)
    return !isStillReclaiming
  }

  /** Whether the command may contain another operation. Malformed operations count too. */
  takesMore(): boolean {
    return ++this.operations <= this.limits.operations
  }

  /** Returns an error if the command's next operation must not be applied. */
  refuse(store: Store, operation: Operation): StoreError | undefined {
    const bare = withoutCaller(operation)
    const { budget } = rowOf(bare)
    const invalid = budget.validate?.(bare)
    if (invalid !== undefined) return invalid

    const allowedWork = Math.max(littleWork, workLimit - this.work)
    let work = budget.work?.(store, bare) ?? 0
    if (operation.type === 'caller')
      work += workOfPermissions(store, operation.user, budget.leases?.(bare) ?? [], allowedWork - work)

    // Estimating the work of a rejected operation takes time too.
    this.work += work <= allowedWork ? work : allowedWork / 8
    if (work > allowedWork) return errors.overBudget

    if (budget.isOncePerCommand === true) {
      if (this.usedOnce.includes(bare.type)) return errors.overBudget
      this.usedOnce.push(bare.type)
    }

    return budget.limit?.(store, bare, this.limits)
  }
}
