// Randomly draws the kind of each admin operation of a simulated Raft or Multi-Paxos run, such as `addVoter` or
// `transfer`. This happens before the run, so it is not known which of the earlier operations will have succeeded.
//
// Some runs have "strikes": faults that wait for a particular moment, such as a membership change. A refused change
// would trigger no strike, so those runs choose their kinds more carefully.

import { choose, present, random, type RandomState } from '../../../core/index.ts'
import { pick } from '../../../simulator/index.ts'
import type { EngineAdminOperation } from './admin-operations.ts'

/** The kind of an operation, which is in its field `type`. */
export type Kind = EngineAdminOperation['type']

/** The kinds for runs without strikes. A kind that is listed more often is drawn more often. */
export const kinds: readonly Kind[] = [
  'addVoter',
  'addVoter',
  'addVoter',
  'addLearner',
  'addLearner',
  'promote',
  'promote',
  'demote',
  'remove',
  'remove',
  'removeLeader',
  'removeDown',
  'replace',
  'replace',
  'replace',
  'update',
  'transfer',
  'transfer',
]

/** The typical time for which a change is still in progress, in milliseconds. */
const changeDuration = 50

/** Draws the kinds for a run without strikes. */
export class KindsWithoutStrikes {
  /** The time of the latest `replace` operation. */
  private replacedAt = -Infinity

  /**
   * A `replace` goes through a joint membership, in which both the old and the new voters count. Just after one, a
   * leadership transfer is preferred, so that a new leader has to finish that change.
   */
  draw(stream: RandomState, at: number): Kind {
    const isReplacing = at - this.replacedAt < changeDuration
    if (isReplacing && random(stream) < 0.7) return 'transfer'

    const kind = present(kinds[choose(stream, kinds.length)], 'the list of operation kinds must not be empty')
    if (kind === 'replace') this.replacedAt = at
    return kind
  }
}

/** The kinds that add voters, that do so by promoting a learner, and that remove voters. */
const suitableKinds = {
  growing: ['addVoter', 'addVoter', 'addVoter', 'addLearner'],
  promoting: ['promote', 'promote', 'promote', 'addVoter'],
  shrinking: ['remove', 'demote', 'demote', 'removeLeader', 'replace', 'replace'],
} as const satisfies Record<string, readonly Kind[]>

/**
 * Draws the kinds for a run with strikes. A spare voter hides most mistakes in the rules for changes, so the number of
 * voters goes down to one or two, up by as many as four, and down again. A strike needs a change that really
 * happens, so this keeps an estimate of the cluster's size, and draws kinds that are likely to take effect.
 */
export class KindsWithStrikes {
  private voters: number
  private learners = 0
  /** The number of voters that may not be removed, and at least one. */
  private readonly votersMin: number
  /** The number of voters at which the direction changes next. */
  private goal: number
  private isGrowing: boolean

  constructor(initialVoters: number, lastingVoters: number) {
    this.voters = initialVoters
    this.votersMin = Math.max(1, lastingVoters)
    this.goal = initialVoters
    // The first draw reverses this.
    this.isGrowing = initialVoters > this.votersMin
  }

  draw(stream: RandomState): Kind {
    const hasReachedGoal = this.isGrowing ? this.voters >= this.goal : this.voters <= this.goal
    if (hasReachedGoal) {
      this.isGrowing = !this.isGrowing
      const steps = this.isGrowing ? [1, 2, 2, 3, 4] : [0, 0, 0, 1]
      this.goal = this.votersMin + pick(stream, steps)
    }

    if (!this.isGrowing) return pick(stream, suitableKinds.shrinking)
    return pick(stream, this.learners > 0 ? suitableKinds.promoting : suitableKinds.growing)
  }

  /** Updates the estimate as if the operation took effect.  */
  assumeEffectOf(operation: EngineAdminOperation): void {
    const { type } = operation
    if (type === 'addVoter' || type === 'promote') this.voters++
    if (type === 'demote' || type === 'remove' || type === 'removeLeader') this.voters--
    if (type === 'addLearner' || type === 'demote') this.learners++
    if (type === 'promote') this.learners--
    if (type !== 'replace') return

    // A `replace` makes several changes at once. `count` voters leave, but at least one stays. If `demoted` is true,
    // they become learners. The nodes in `added` become voters, and either all learners or none are promoted.
    const leaving = Math.max(0, Math.min(operation.count, this.voters - 1))
    const promoted = operation.promoted.length === 0 ? 0 : this.learners
    this.voters += operation.added.length + promoted - leaving
    this.learners += (operation.demoted ? leaving : 0) - promoted
  }
}
