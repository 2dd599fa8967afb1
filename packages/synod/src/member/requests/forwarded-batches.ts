import type { Command, NodeId, Term } from '../../core/index.ts'
import type { Admission } from './admission.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'status' | 'transmit'>

/** `taken` means that the leader has proposed the batch. The other outcomes are reasons for refusing it. */
type Outcome = 'taken' | 'overloaded' | 'no-space'

/** What the leader has done with the batches that one follower forwarded in the current term. */
interface FollowerOutcomes {
  /** The follower no longer waits for any of its batches with a sequence number below this one. */
  lowest: number
  readonly bySequence: Map<number, Outcome>
  /** The sequence number of the last batch that `Admission` has refused, or 0 if there is none. */
  lastRefused: number
}

/**
 * The leader confirms that it has taken a batch of at least this size, so that the follower does not send it again. A
 * smaller batch is cheap to resend even on a narrow link, and is confirmed only if that happens.
 */
const confirmedBytes = 4 * 1024

/**
 * On the leader, handles the batches that followers forward to it.
 *
 * A follower sends a batch again if it hears nothing, so the same batch may arrive several times. The leader decides
 * only once whether to propose or to refuse it, and remembers that outcome for the rest of its term. A batch is
 * therefore never proposed twice, and never proposed after it was refused.
 *
 * The operations of a refused batch come back in a new batch. So that the follower's later batches do not overtake
 * them, the leader refuses those too, until the follower's `lowest` shows that it has started over.
 */
export class ForwardedBatches {
  private readonly core: Core
  private readonly admission: Admission
  private readonly outcomes = new Map<NodeId, FollowerOutcomes>()
  /** The term to which `outcomes` belongs. */
  private outcomesTerm: Term = 0

  constructor(core: Core, admission: Admission) {
    this.core = core
    this.admission = admission
  }

  /**
   * Handles a batch that a follower wants to have proposed in `term`. The follower no longer waits for any batch below
   * `lowest`. `hasSpace` says whether the disks have room for another entry.
   */
  handle(from: NodeId, term: Term, lowest: number, command: Command, hasSpace: boolean): void {
    const status = this.core.status
    // Only the current leader of the batch's term may respond. Anyone else must not even refuse the batch, because that
    // leader may already have proposed an earlier copy.
    if (!status.leading || status.term !== term) return

    const outcomes = this.updateOutcomes(from, term, lowest)

    // Ignore a late duplicate that the follower no longer waits for, and a batch that is not the sender's own.
    if (command.sequence < outcomes.lowest || command.origin !== from) return

    const earlierOutcome = outcomes.bySequence.get(command.sequence)
    const outcome = earlierOutcome ?? this.tryToPropose(command, outcomes, hasSpace)
    outcomes.bySequence.set(command.sequence, outcome)

    if (outcome !== 'taken') {
      // A duplicate is refused again, because the first refusal may have been lost. Until the follower gets one, the
      // batch counts against its limit of undecided batches.
      this.core.transmit(from, { type: 'refused', term, sequence: command.sequence, reason: outcome })
    } else if (earlierOutcome !== undefined || command.bytes.length >= confirmedBytes) {
      this.core.transmit(from, { type: 'taken', term, sequence: command.sequence })
    }
  }

  /** Forgets the outcomes of earlier terms, and this follower's outcomes below `lowest`. Returns its remaining ones. */
  private updateOutcomes(follower: NodeId, term: Term, lowest: number): FollowerOutcomes {
    if (term !== this.outcomesTerm) this.outcomes.clear()
    this.outcomesTerm = term

    const outcomes = this.outcomes.get(follower) ?? {
      lowest: 0,
      bySequence: new Map<number, Outcome>(),
      lastRefused: 0,
    }
    this.outcomes.set(follower, outcomes)

    // A delayed message may carry an older value of `lowest`.
    outcomes.lowest = Math.max(outcomes.lowest, lowest)
    for (const sequence of outcomes.bySequence.keys()) {
      if (sequence < outcomes.lowest) outcomes.bySequence.delete(sequence)
    }
    return outcomes
  }

  private tryToPropose(command: Command, outcomes: FollowerOutcomes, hasSpace: boolean): Outcome {
    if (!hasSpace) return 'no-space'

    if (mustWaitBehindRefused(command, outcomes)) {
      this.admission.keepPlace(command.origin)
      return 'overloaded'
    }

    if (this.admission.propose(command)) return 'taken'

    outcomes.lastRefused = command.sequence
    return 'overloaded'
  }
}

/** Whether the batch would overtake a refused one, whose operations the follower has yet to send again. */
function mustWaitBehindRefused({ sequence }: Command, { lowest, lastRefused }: FollowerOutcomes): boolean {
  const hasStartedOver = lowest >= lastRefused
  return !hasStartedOver && sequence > lastRefused
}
