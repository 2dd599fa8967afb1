import { Budget } from './budget.ts'
import { readOnlyLimitsOf, type Limits } from './limits.ts'

/** What the callers with one kind of token have in use together, and the limits on that. */
export class Quota {
  readonly limits: Limits
  /** For dumps, and for the messages that only read. None of them waits for the write lock. */
  readonly queryBudget: Budget
  /** For all other messages. Read-only tokens never wait for the lock, so for them it is the same budget. */
  readonly writeBudget: Budget
  /** Each of those once. */
  readonly budgets: readonly Budget[]
  storedSqlLength = 0
  /** The size of the statements in open transactions that do not have the write lock. */
  readTransactionBytes = 0
  keptStreams = 0

  constructor(limits: Limits, isReadOnly = false) {
    this.limits = limits
    this.queryBudget = new Budget(limits.budgetBytes)
    this.writeBudget = isReadOnly ? this.queryBudget : new Budget(limits.budgetBytes)
    this.budgets = isReadOnly ? [this.queryBudget] : [this.queryBudget, this.writeBudget]
  }

  /** Adds up a figure of its budgets. */
  total(figure: 'size' | 'used' | 'waiting'): number {
    return this.budgets.reduce((sum, budget) => sum + budget[figure], 0)
  }
}

/** Read-only tokens have their own of everything, so they cannot use up what writers need. */
export interface Quotas {
  readonly write: Quota
  readonly read: Quota
}

export function quotasFor(limits: Limits): Quotas {
  return { write: new Quota(limits), read: new Quota(readOnlyLimitsOf(limits), true) }
}

export function quotaOf(quotas: Quotas, { isReadOnly }: { readonly isReadOnly: boolean }): Quota {
  return isReadOnly ? quotas.read : quotas.write
}
