import { isVoter } from './configuration.ts'
import { headOf, knownVotersOf } from './durable.ts'
import type { CommitCertificate, Durable, Request } from './messages.ts'
import { proposeInherited } from './new-view.ts'
import { record, type PbftContext } from './pbft-context.ts'
import type { PbftState } from './state.ts'
import { askForView } from './view-change.ts'

// Not in the paper. A replica whose disk has lost something may have forgotten votes, and would contradict them like a liar.
// So it begins anew, follows the others, and votes again only beyond all that it can have forgotten. It learns that bound
// from a request that it signs after the loss. Say that a quorum commits the request with number s in view v:
//
// - Every checkpoint that was stable before is below s. So the replica has voted for no number above s + L.
// - Before it asked for a view w, a quorum had asked for w − 1 or later. An honest one of these has committed in v since.
//   So the replica has asked for no view after v + 1, and has voted in none after v.

/** What begins a segment of the journal. */
export function segmentHeadOf(state: PbftState): Durable {
  const { repair } = state
  const head = headOf(state)
  return repair === undefined ? head : { type: 'repairing', head, ...knownVotersOf(state), isAnew: !repair.isBegun }
}

/** Called at a start. The records after this one count again. */
export function beginRepair(pbft: PbftContext): void {
  if (pbft.state.repair?.isBegun === false) record(pbft, segmentHeadOf(pbft.state))
}

/** Called for each decided request. */
export function learnBound(pbft: PbftContext, { view, sequence }: CommitCertificate, { command }: Request): void {
  const { state, env, options } = pbft
  if (state.repair === undefined || command.origin !== env.self || command.sequence < state.firstSigned) return
  state.bound ??= { view, through: sequence + options.window }
}

/** Once the checkpoint is stable, no view change needs the forgotten votes. */
export function endRepair(pbft: PbftContext): void {
  const { state, env } = pbft
  const { bound } = state
  if (bound === undefined || state.stable.sequence < bound.through) return
  // Its forgotten view-change may still begin view v + 1, and would hide what it prepares in v from now on.
  if (state.view <= bound.view && isVoter(state, env.self)) askForView(pbft, bound.view + 1)
  record(pbft, { type: 'repaired' })
  state.bound = undefined
  proposeInherited(pbft)
}
