import type { NodeId } from '../../core/index.ts'
import { configurationOf, mayVote } from './configuration.ts'
import type { Status } from './messages.ts'
import { isPrimary, type PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { decidedOf } from './state.ts'
import { currentTimeout, onViewChangeTimeout } from './view-change.ts'

// Not in the paper, where only a waiting request makes a backup replace the primary. Here a backup also suspects a
// primary that is silent or has closed its connections.
//
// A view-change message cannot be taken back, so a backup whose own link is at fault must not send one. It first names
// the next view in its status messages, which commits it to nothing, and leaves the view once a quorum has done the
// same. A view change needs that quorum anyway.

/**
 * Whether this replica would like to leave its view: it suspects the primary, or it cannot vote here. After a restart,
 * it abstains from the range of sequence numbers in which it may have `forgotten` its prepares (`ordering.ts`).
 */
function wantsNextView({ state, env, options }: PbftContext): boolean {
  if (state.changing !== undefined) return false
  if (state.suspectsPrimary === true) return true

  const { forgotten } = state
  const abstains = forgotten?.view === state.view && decidedOf(state) < forgotten.through
  return options.fastFailover === true && abstains && mayVote(state, env.self)
}

/** This replica's status message. If it wants the next view, it reports that it is waiting for that one. */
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

/**
 * Sends this replica's status, normally without waiting for the disk. While new voters are taking over from `former`
 * ones, the status tells its receivers that this replica has stored the new configuration. It then waits for the disk,
 * and goes to this replica too.
 */
export function sendStatus(pbft: PbftContext, receivers: readonly NodeId[]): void {
  const { state, env } = pbft
  const status = statusOf(pbft)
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

/** Called each status interval. A working primary sends its status just as often, even in an idle cluster. */
export function watchSilence(pbft: PbftContext): void {
  const { state, options } = pbft
  if (options.fastFailover !== true) return

  state.silentIntervals = (state.silentIntervals ?? 0) + 1
  if (state.silentIntervals * options.statusInterval >= currentTimeout(pbft)) suspectPrimary(pbft)
}

/** Any message from the primary ends the suspicion. */
export function noteMessageFrom({ state }: PbftContext, from: NodeId): void {
  if (state.suspectsPrimary === undefined && state.silentIntervals === undefined) return
  if (state.replicas.length === 0 || from !== primaryOf(state, state.view)) return
  state.suspectsPrimary = undefined
  state.silentIntervals = undefined
}

/** Notes the view that a peer wants. Its next status message replaces the note. */
export function noteWantedView(pbft: PbftContext, { view }: Status, from: NodeId): void {
  const { state } = pbft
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
