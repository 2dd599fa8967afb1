import type { Agreement } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Choice } from './choice.ts'

/**
 * The producer schedule and election state of a branch, derived from its blocks alone. The inherited `Agreement` tracks
 * which blocks the producers have confirmed, and up to which height they are irreversible (final).
 *
 * Stakeholders elect the producers, which then take turns, one per time slot. An election is won in a particular block,
 * and the winners take office some blocks later.
 *
 * There are two sets of election rules. A chain that was begun by a release before 0.2.0 keeps the _earlier_ rules
 * until a slot that its operators choose. All other blocks follow the _safe_ rules.
 */
export interface Branch extends Agreement {
  /** The producers in the order of their turns. */
  readonly schedule: readonly NodeId[]
  /** The height of the block that elected `schedule`. It is 0 or missing while the initial producers are in office. */
  readonly electedAt?: number
  /**
   * Ranks competing branches: the one with the higher term wins. When new producers take office under the safe rules,
   * the term becomes their `electedAt`. Under the earlier rules, the term stays as it is. Missing means 0.
   */
  readonly term?: number
  /** The next schedule, which begins once the block that elected it is irreversible. */
  readonly next: NextSchedule | undefined
  /**
   * The winners of the vote, while they have not shown that they run. A later vote can still replace them, which is no
   * longer possible once they are in `next`.
   */
  readonly nominated?: readonly NodeId[]
  /** Each stakeholder's latest vote for producers. */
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

/** The part of a branch that says which producers are in office, and which blocks they have confirmed. */
export type Office = Omit<Branch, 'nominated' | 'choices' | 'barred'>
