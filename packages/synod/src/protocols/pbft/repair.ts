import { isVoter } from './configuration.ts'
import { headOf, knownVotersOf } from './durable.ts'
import type { CommitCertificate, Durable, Request } from './messages.ts'
import { proposeInherited } from './new-view.ts'
import { record, type PbftContext } from './pbft-context.ts'
import type { PbftState } from './state.ts'
import { askForView } from './view-change.ts'

// Not in the paper. A replica that has lost data on disk may have forgotten votes, and could contradict them like a
// Byzantine replica. It therefore starts over, follows the others, and votes again only beyond any vote that it may
// have forgotten.
//
// It learns that bound from a request that it signs after the loss. Suppose that a quorum commits this request with
// sequence number s in view v. Then:
// - Every checkpoint that was stable before the loss is below s. A replica votes at most one window (L sequence
//   numbers) above its stable checkpoint, so this one has not voted above s + L.
// - Before the replica requested a view w, a quorum had requested w − 1 or later. An honest member of that quorum has
//   since committed in v. The replica has therefore requested no view after v + 1, and voted in none after v.

/**
 * Returns the first record for a new journal segment. During a repair, the usual head is wrapped in a `repairing`
 * record. `isAnew` marks the one that starts the repair.
 */
export function segmentHeadOf(state: PbftState): Durable {
  const { repair } = state
  const head = headOf(state)
  if (repair === undefined) return head
  return { type: 'repairing', head, ...knownVotersOf(state), isAnew: !repair.isBegun }
}

/**
 * Called at startup. If the journal had a gap, all records after the gap were ignored. This writes the record from
 * which they count again.
 */
export function beginRepair(pbft: PbftContext): void {
  if (pbft.state.repair?.isBegun === false) record(pbft, segmentHeadOf(pbft.state))
}

/** Called for each decided request. The first one that this replica has signed since it started sets the bound. */
export function learnBound(pbft: PbftContext, { view, sequence }: CommitCertificate, { command }: Request): void {
  const { state, env, options } = pbft
  if (state.repair === undefined || command.origin !== env.self || command.sequence < state.firstSigned) return

  state.bound ??= { view, through: sequence + options.window }
}

/** Ends the repair once a checkpoint at or after the bound is stable, so that no view change needs the lost votes. */
export function endRepair(pbft: PbftContext): void {
  const { state, env } = pbft
  const { bound } = state
  if (bound === undefined || state.stable.sequence < bound.through) return

  // A forgotten view-change message could still start view v + 1, and would omit anything that we prepare in v from now
  // on. So leave v.
  if (state.view <= bound.view && isVoter(state, env.self)) askForView(pbft, bound.view + 1)

  record(pbft, { type: 'repaired' })
  state.bound = undefined
  // The replica ignored the current view's first pre-prepares during the repair, and may now vote on them.
  proposeInherited(pbft)
}
