import { present } from 'synod/internal/core'
import { Budget, confusesRanges, levelOfRule, levels, raiseTo, rowOf, withoutCaller } from 'synod/internal/store'
import type { BareOperation, Operation, Store, StoreContext, StoreError } from 'synod/internal/store'
import { membersLacking } from './cluster/raise-conditions.ts'
import type { OpenedMember } from './opened-member.ts'

// The checks that an operation must pass before a member proposes it.
//
// Members of different releases can run side by side. The "cluster level" is a number in the store that says which
// operations all of them can apply. A newer kind of operation needs a minimum level, so the member first raises the
// level if necessary. The store's README describes the levels.

/** The member that is about to propose the operation. */
interface Proposer extends Pick<OpenedMember, 'identity' | 'replica'> {
  readonly store: Store
  submit(operation: Operation, context: StoreContext): void
}

/** Ignores the outcome of a raise of the cluster level. If the raise fails, so does the operation that needs it. */
const ignoreOutcome: StoreContext = { applied: () => {}, readable: () => {}, failed: () => {} }

/**
 * Checks an operation before it is proposed, and raises the cluster level if it needs that. Returns why the operation
 * is refused, or undefined if it may be proposed.
 */
export function checkAndRaiseLevel(member: Proposer, operation: Operation): StoreError | undefined {
  // An operation may be wrapped with the name of its user. `rowOf` looks up the limits of the one inside.
  const bare = withoutCaller(operation)
  const { budget } = rowOf(bare)

  // The storage quota does not count everything that takes memory, such as users. `Budget` has the limits for those
  // things. It also adds up the work of the operations that it sees, so a new one judges this operation alone.
  const overBudget = budget.isOutsideQuota === true ? new Budget().refuse(member.store, bare) : undefined
  if (overBudget !== undefined) return overBudget

  const level = levelNeeded(member.store, bare)
  // The operations of the other levels are applied whether or not the cluster has reached them.
  const needsHigherLevel = levels[level]?.raise === 'on-demand' && level > member.store.level
  return needsHigherLevel ? raiseFor(member, operation, level) : undefined
}

/** The cluster level that the operation needs in the store's current state, or 0 for none. */
function levelNeeded(store: Store, operation: BareOperation): number {
  // A raise prevents a downgrade, so only the rare change that would go wrong at a lower level causes this one.
  const needsExactRanges = operation.type === 'users' && confusesRanges(store.users.roles, operation.change)
  return needsExactRanges ? levelOfRule('exact-ranges') : rowOf(operation).level
}

/**
 * Proposes the raise to `level`, or returns why that is not possible. The operation follows that entry without waiting
 * for it. That is safe: if the raise is lost or overtaken, every member rejects the operation. A change to a permission
 * is applied at the lower level instead, and its result reports what that has done.
 */
function raiseFor(member: Proposer, operation: Operation, level: number): StoreError | undefined {
  const { store } = member
  const { adds: featureName } = present(levels[level], 'every operation has a level from the table')

  const lacking = membersLacking(member, level)
  if (lacking.length > 0) return unsupported(featureName, lacking)

  // A raise cannot be undone, so a request that is going to be rejected must not cause one.
  const forbidden = store.checkPermission(operation) ?? store.checkAlarms(operation)
  if (forbidden !== undefined) return forbidden

  member.submit(raiseTo(level), ignoreOutcome)
  return undefined
}

function unsupported(featureName: string, members: readonly string[]): StoreError {
  const failedPrecondition = 9
  const reason = `${members.join(', ')} was not started yet, or runs an older release`
  return {
    type: 'error',
    code: failedPrecondition,
    message: `synod: ${featureName} needs the support of all members: ${reason}`,
  }
}
