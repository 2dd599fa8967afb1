import type { Index, Term } from '../../core/index.ts'
import type { Accepted } from './messages.ts'

/**
 * Returns the first _lost_ slot after `base`. A recovery and a salvage continue from whatever values are left, and must
 * not keep a command from beyond that slot, because it may depend on a write that is gone.
 *
 * An empty slot is lost. So is a slot whose value is left over from an earlier leader, and has certainly been replaced.
 * The leader of term T starts its term with a no-op, and then uses every slot in turn. So it has proposed in the slots
 * on both sides of its values, except before that no-op, and none of those slots can be decided with a lower ballot:
 *
 *     slot      7         8         9             slot      7         8
 *     ballot    3         2         3             ballot    2         3
 *     value     no-op     command   command       value     command   command
 *     term      3         2         3             term      2         3
 *                         lost                              lost
 *
 * No member can have applied anything from a lost slot on, unless a quorum has lost the records of that slot.
 *
 * `base` is a decided slot, with the highest term up to there. `acceptedAt` returns the best value that is left in a
 * slot. The result is at most the first slot after all values.
 */
export function firstLostSlot(
  base: { readonly index: Index; readonly term: Term },
  acceptedAt: (slot: Index) => Accepted | undefined,
): Index {
  let highestTerm = base.term

  for (let slot = base.index + 1; ; slot++) {
    const accepted = acceptedAt(slot)
    if (accepted === undefined) return slot

    const lastKnownProposal = Math.max(highestTerm, termContinuedBy(acceptedAt(slot + 1)))
    if (accepted.ballot.round < lastKnownProposal) return slot

    highestTerm = Math.max(highestTerm, accepted.value.term)
  }
}

/** The term whose leader has also proposed in the slot before this value, or 0 if the value does not show that. */
function termContinuedBy(accepted: Accepted | undefined): Term {
  if (accepted === undefined) return 0

  const { term, command, membership } = accepted.value
  const isNoOp = command === undefined && membership === undefined
  return isNoOp ? 0 : term
}
