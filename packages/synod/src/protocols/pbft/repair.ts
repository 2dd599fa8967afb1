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
// request with sequence number s in view v. Those commits are newer than the loss, which gives two bounds. Both are
// kept in `state.bound`.
//
// No lost vote has a sequence number above s + `window`. Every checkpoint that was stable before the loss is below s,
// and a replica votes at most `window` numbers above its stable checkpoint.
//
// No lost vote is from a view after v:
// 1. A view starts only once a quorum has asked for it, and a replica that has asked never returns to an earlier view.
// 2. Any quorum shares an honest replica with the quorum that has just committed in v. So before the loss, no quorum
//    had asked for a view after v, and no such view had started.
// 3. A replica may ask for at most one view beyond what a quorum has asked for. So this one may have asked for v + 1.
//
// For example, let the window be 256, with a checkpoint every 32 sequence numbers. If the new request is decided at
// 1,000 in view 3, the lost votes reach at most 1,256. The repair ends when the checkpoint at 1,280 is stable, and the
// replica votes again from view 4 on.

/**
 * Returns the first record for a new journal segment. Normally that is a "head", a copy of the persistent state. During
 * a repair, the head is wrapped in a `repairing` record, so that the repair continues after a restart.
 *
 * The `repairing` record that begins a repair is marked with `isAnew`. A replay of the journal starts over at that
 * mark, and ignores the damaged records before it.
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

  // Before the loss, this replica may have sent a view-change message for v + 1, which lists what it had prepared until
  // then. The next primary can still use that message, and would not learn of anything that the replica prepared in v
  // from now on. So the replica must not vote in v again, and asks for v + 1 instead.
  if (state.view <= bound.view && isVoter(state, env.self)) askForView(pbft, bound.view + 1)

  record(pbft, { type: 'repaired' })
  state.bound = undefined
  // The new-view message that started the current view has pre-prepares, on which the replica could not vote until now.
  proposeInherited(pbft)
}
