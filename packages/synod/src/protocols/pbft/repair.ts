import { isVoter } from './configuration.ts'
import { headOf, knownVotersOf } from './durable.ts'
import type { CommitCertificate, Durable, Request } from './messages.ts'
import { proposeInherited } from './new-view.ts'
import { record, type PbftContext } from './pbft-context.ts'
import type { PbftState } from './state.ts'
import { askForView } from './view-change.ts'

// A replica that has lost data on its disk may have forgotten votes, and could contradict them as a faulty replica
// would. It therefore goes through a "repair", which the PBFT paper does not have. It discards its state and follows
// the others without voting, until the cluster has moved past every vote that it may have forgotten.
//
// To find out how far those votes can reach, the replica signs a new request. Suppose that a quorum commits this
// request with sequence number s in view v. Those commits are newer than the loss, which gives two bounds:
//
// - No lost vote has a sequence number above s + `options.window`. A replica votes at most `window` numbers above its
//   stable checkpoint, and every checkpoint that was stable before the loss is below s.
// - No lost vote is from a view after v. A view starts only once a quorum has asked for it, and a replica that has
//   asked never returns to an earlier view. So if a later view had started, no quorum could still have committed in v.
//
// For example, let the window be 256, with a checkpoint every 32 sequence numbers. If the new request is decided at
// 1,000 in view 3, `state.bound` becomes `{ view: 3, through: 1256 }`. The repair ends when the next checkpoint, at
// 1,280, is stable. The replica then votes again from view 4 on (`endRepair` says why not in view 3).

/**
 * Returns the first record for a new journal segment. Normally that is a "head", a copy of the persistent state. During
 * a repair, the head is wrapped in a `repairing` record, so that the repair continues after a restart.
 *
 * The first such record is marked with `isAnew`, and writing it sets `repair.isBegun`. A replay of the journal starts
 * over at that mark, and ignores the damaged records before it. So the record also keeps the newest list of voters that
 * the replica knows (`knownVotersOf`), which may come from those damaged records.
 */
export function segmentHeadOf(state: PbftState): Durable {
  const { repair } = state
  const head = headOf(state)
  if (repair === undefined) return head
  return { type: 'repairing', head, ...knownVotersOf(state), isAnew: !repair.isBegun }
}

/**
 * Called at startup. If the replay of the journal found a gap, it has set `state.repair`, and ignored all records after
 * the gap. New records would be ignored by the next replay too. So this first writes the record that begins the repair.
 */
export function beginRepair(pbft: PbftContext): void {
  if (pbft.state.repair?.isBegun === false) record(pbft, segmentHeadOf(pbft.state))
}

/**
 * Called for each decided request. The first one that this replica has signed after the loss sets the bound.
 * `state.firstSigned` is the number of the first request that the replica has signed since it started.
 */
export function learnLostVoteBound(
  pbft: PbftContext,
  { view, sequence }: CommitCertificate,
  { command }: Request,
): void {
  const { state, env, options } = pbft
  if (state.repair === undefined || command.origin !== env.self || command.sequence < state.firstSigned) return

  state.bound ??= { view, through: sequence + options.window }
}

/** Ends the repair once a checkpoint at or after the bound is stable. No view change can need the lost votes then. */
export function endRepair(pbft: PbftContext): void {
  const { state, env } = pbft
  const { bound } = state
  if (bound === undefined || state.stable.sequence < bound.through) return

  // A replica may ask for one view beyond what a quorum has asked for. So before the loss, this one may have sent a
  // view-change message for v + 1, where v is `bound.view`. That message lists what it had prepared until then. The
  // next primary can still use it, and would not learn of anything that the replica prepared in v from now on. So the
  // replica must not vote in v again, and asks for v + 1 instead.
  if (state.view <= bound.view && isVoter(state, env.self)) askForView(pbft, bound.view + 1)

  record(pbft, { type: 'repaired' })
  state.bound = undefined
  // The new-view message that started the current view has pre-prepares, on which the replica could not vote until now.
  proposeInherited(pbft)
}
