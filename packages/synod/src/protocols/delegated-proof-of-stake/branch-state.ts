import type { Agreement } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Choice } from './choice.ts'

/** The producer schedule and election state of a branch, derived from its blocks alone. */
export interface Branch extends Agreement {
  /** The producers in the order of their turns. */
  readonly schedule: readonly NodeId[]
  /** The height of the block that elected this schedule. Default: 0. */
  readonly electedAt?: number
  /** The same height, counting only elections under the safe rules. Default: 0. */
  readonly term?: number
  /** The next schedule, which begins once the block that elected it is irreversible. */
  readonly next: NextSchedule | undefined
  readonly choices: Readonly<Record<NodeId, Choice>>
  /** Producers that signed two blocks for one slot. They can no longer be elected. */
  readonly barred: readonly NodeId[]
}

/** A schedule that has been elected, and has not begun yet. */
export interface NextSchedule {
  /** The height of the block that elected it. */
  readonly height: number
  readonly schedule: readonly NodeId[]
  /** True if that block precedes the slot from which the safe rules apply. */
  readonly followsEarlierRules?: boolean
}

/** The part of a branch that says who confirms its blocks, and how far they have come. */
export type Office = Omit<Branch, 'choices' | 'barred'>
