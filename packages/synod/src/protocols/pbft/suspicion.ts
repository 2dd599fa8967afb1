import type { NodeId } from '../../core/index.ts'
import { configurationOf, mayVote } from './configuration.ts'
import type { Status } from './messages.ts'
import { isPrimary, type PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { decidedOf } from './state.ts'
import { currentTimeout, onViewChangeTimeout } from './view-change.ts'

// In the PBFT paper, a backup replaces the primary only if a request is kept waiting. Here it also "suspects" a primary
// that is silent or has closed its connections.
//
// A view-change message cannot be taken back, so a backup must not send one if its own link may be at fault. Instead,
// it names the next view in the status message that it sends periodically, which commits it to nothing. It leaves the
// view once a quorum has done the same. A view change needs that quorum anyway.

/** Whether this replica would like to leave its view, but has not yet sent a view-change message (`changing`). */
function wantsNextView({ state, env, options }: PbftContext): boolean {
  if (state.changing !== undefined) return false
  if (state.suspectsPrimary === true) return true

  // A restart is a second reason. A replica may send a vote before that vote is on disk, so after a restart it abstains
  // wherever it may have voted: in the view `forgotten.view`, up to the sequence number `forgotten.through`. In a new
  // view, it could vote again without waiting until that range is decided.
  const { forgotten } = state
  const abstains = forgotten?.view === state.view && decidedOf(state) < forgotten.through
  return options.fastFailover === true && abstains && mayVote(state, env.self)
}

/**
 * This replica's status message: its view, its last decided sequence number, and that of its stable checkpoint. If it
 * wants the next view, it reports that it is waiting for that one.
 */
function statusOf(pbft: PbftContext): Status {
  const { state } = pbft
  const { view, changing, stable } = state
  const wantsNext = wantsNextView(pbft)
  return {
    type: 'status',
    view: wantsNext ? view + 1 : view,
    changing: wantsNext || changing !== undefined,
    decided: decidedOf(state),
    stable: stable.sequence,
  }
}

/** Sends this replica's status message. */
export function sendStatus(pbft: PbftContext, receivers: readonly NodeId[]): void {
  const { state, env } = pbft
  const status = statusOf(pbft)

  // After a change of voters, the old membership (`former`) is kept until a quorum of the new voters has the change on
  // disk. During this handover, a status message serves as that confirmation. So it waits for the disk (`send`), and
  // goes to this replica too, which counts toward the quorum. At any other time, it leaves at once (`sendAhead`).
  const isHandingOver = state.former !== undefined
  for (const id of receivers) {
    if (isHandingOver) env.send(id, status)
    else if (id !== env.self) env.sendAhead(id, status)
  }
}

/** Starts to suspect the primary, and tells the other replicas at once. */
export function suspectPrimary(pbft: PbftContext): void {
  const { state, env } = pbft
  if (state.suspectsPrimary === true || state.changing !== undefined) return
  if (!mayVote(state, env.self) || isPrimary(pbft)) return

  state.suspectsPrimary = true
  sendStatus(pbft, state.replicas)
  leaveIfQuorumSuspects(pbft)
}

/**
 * Called each time that the status timer fires. Suspects a primary that has been silent for the view-change timeout.
 * Even in an idle cluster, a working primary sends its own status in every interval, unless a large request keeps it
 * busy.
 */
export function watchSilence(pbft: PbftContext): void {
  const { state, options } = pbft
  if (options.fastFailover !== true) return

  state.silentIntervals = (state.silentIntervals ?? 0) + 1
  const unexplainedIntervals = state.silentIntervals - (state.sizeAllowance ?? 0)
  if (unexplainedIntervals * options.statusInterval >= currentTimeout(pbft)) suspectPrimary(pbft)
}

/** Any message from the primary ends the suspicion. */
export function noteMessageFrom({ state }: PbftContext, from: NodeId): void {
  const hasNothingToReset = state.suspectsPrimary === undefined && state.silentIntervals === undefined
  if (hasNothingToReset) return

  // A replica that knows no voters yet has no primary.
  if (state.replicas.length === 0 || from !== primaryOf(state, state.view)) return

  state.suspectsPrimary = undefined
  state.silentIntervals = undefined
}

/** Notes the view that a peer wants. Its next status message replaces the note. */
export function noteWantedView(pbft: PbftContext, { view }: Status, from: NodeId): void {
  const { state } = pbft
  // Each set of voters, called a configuration, has its own range of view numbers. A peer that names a view of a later
  // configuration is merely ahead of this replica, and is not asking for a view change.
  if (view > state.view && configurationOf(view) === state.configuration) {
    state.wantedViews ??= {}
    state.wantedViews[from] = view
  } else {
    delete state.wantedViews?.[from]
  }

  leaveIfQuorumSuspects(pbft)
}

/** Leaves the view, as if the timer had expired, once a quorum wants a later one. This replica counts toward it. */
function leaveIfQuorumSuspects(pbft: PbftContext): void {
  const { state } = pbft
  if (!wantsNextView(pbft)) return

  const others = state.replicas.filter((id) => (state.wantedViews?.[id] ?? 0) > state.view)
  if (others.length + 1 >= quorumOf(state)) onViewChangeTimeout(pbft)
}
