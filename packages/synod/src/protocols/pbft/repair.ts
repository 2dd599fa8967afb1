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
// request with sequence number s in view v. That gives two bounds, which are kept in `state.bound`:
//
// - Sequence numbers. The request is newer than the loss, so every checkpoint that was stable before the loss is below
//   s. A replica votes at most `window` numbers above its stable checkpoint. So no lost vote is above s + `window`.
// - Views. A replica asks for view w only after a quorum has asked for w − 1 or later. That quorum shares an honest
//   replica with the quorum that committed in v, and an honest replica never returns to an earlier view. So w − 1 is at
//   most v: before the loss, this replica asked for no view after v + 1, and voted in no view after v.

/**
 * Returns the first record for a new journal segment. Normally that is a "head", a copy of the persistent state. During
 * a repair, the head is wrapped in a `repairing` record, so that the repair continues after a restart. The first such
 * record has `isAnew` set, which tells a replay to ignore all records before it.
 */
export function segmentHeadOf(state: PbftState): Durable {
  const { repair } = state
  const head = headOf(state)
  if (repair === undefined) return head
  return { type: 'repairing', head, ...knownVotersOf(state), isAnew: !repair.isBegun }
}

/**
 * Called at startup. If replaying the journal found a gap, a repair is needed but has not begun, and a replay ignores
 * all records after the gap. This writes the `repairing` record, after which records count again.
 */
export function beginRepair(pbft: PbftContext): void {
  if (pbft.state.repair?.isBegun === false) record(pbft, segmentHeadOf(pbft.state))
}

/** Called for each decided request. The first one that this replica has signed since it started sets the bound. */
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

  // Before the loss, this replica may have sent a view-change message for v + 1, and that message can still be used. It
  // would not report anything that the replica prepares in v from now on, so the replica must not vote in v again.
  if (state.view <= bound.view && isVoter(state, env.self)) askForView(pbft, bound.view + 1)

  record(pbft, { type: 'repaired' })
  state.bound = undefined
  // The new-view message that started the current view has pre-prepares, on which the replica could not vote until now.
  proposeInherited(pbft)
}
