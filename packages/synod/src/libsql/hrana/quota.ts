import { Budget } from './budget.ts'
import { readOnlyLimitsOf, type Limits } from './limits.ts'

/** What the callers with one kind of token have in use together, and the limits on that. */
export class Quota {
  readonly limits: Limits
  readonly budget: Budget
  storedSqlLength = 0
  /** The size of the statements in open transactions. */
  transactionBytes = 0
  keptStreams = 0

  constructor(limits: Limits) {
    this.limits = limits
    this.budget = new Budget(limits.budgetBytes)
  }
}

/** Read-only tokens have their own of everything, so they cannot use up what writers need. */
export interface Quotas {
  readonly write: Quota
  readonly read: Quota
}

export function quotasFor(limits: Limits): Quotas {
  return { write: new Quota(limits), read: new Quota(readOnlyLimitsOf(limits)) }
}

export function quotaOf(quotas: Quotas, { isReadOnly }: { readonly isReadOnly: boolean }): Quota {
  return isReadOnly ? quotas.read : quotas.write
}
