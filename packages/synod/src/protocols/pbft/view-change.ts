import type { Milliseconds, NodeId } from '../../core/index.ts'
import { isViewChange } from './certificates.ts'
import type { PreparedCertificate, View, ViewChange } from './messages.ts'
import { forgetPace } from './pace.ts'
import { multicast, record, type PbftContext } from './pbft-context.ts'
import { quorumOf, weakQuorumOf } from './quorums.ts'
import type { PbftState } from './state.ts'
import { viewChangeStatement } from './statements.ts'

// §4.4 and §4.5.2: replicas leave a view whose primary makes no progress. A replica requests the next view when its
// timer expires, or when f + 1 others have requested a later one. Once a quorum has requested a view, its primary
// starts it (`new-view.ts`). If that does not happen in time, the replicas request the view after it.

/**
 * Leaves all lower views, and reports the requests prepared since the stable checkpoint. The message is persisted, so
 * that the replica resends exactly the same one after a restart.
 */
export function askForView(pbft: PbftContext, view: View): void {
  const { state, env, options } = pbft
  const { stable } = state
  const prepared = preparedOf(state)
  const signature = env.sign(viewChangeStatement(options.instance, { view, stable, prepared }))
  const viewChange: ViewChange = { type: 'viewChange', view, signer: env.self, stable, prepared, signature }

  record(pbft, { type: 'viewChange', viewChange })
  leaveView(pbft)
  multicast(pbft, viewChange)
}

/** The paper's set P: this replica's prepared certificates, by ascending sequence number. */
function preparedOf({ slots }: PbftState): readonly PreparedCertificate[] {
  return Object.keys(slots)
    .map(Number)
    .toSorted((a, b) => a - b)
    .flatMap((sequence) => slots[sequence]?.prepared ?? [])
}

/** Clears the old view's volatile state, and gives the new primary the full timeout. */
export function leaveView({ state, env }: PbftContext): void {
  state.awaited = undefined
  env.clearTimer('viewChange')
  state.suspectsPrimary = undefined
  state.silentIntervals = undefined
  forgetPace(state)

  for (const slot of Object.values(state.slots)) slot.proposed = undefined
  for (const [origin, { request, digest }] of Object.entries(state.waiting))
    state.waiting[origin] = { request, digest, age: 0, ageOfOrigin: 0 }
}

/** Keeps only each replica's latest message, so that a faulty one cannot exhaust memory with views that never start. */
export function onViewChange(pbft: PbftContext, message: ViewChange, from: NodeId): void {
  const { state } = pbft
  const { view, signer } = message
  const hasBegun = view === state.view && state.changing === undefined
  if (view < state.view || hasBegun || (state.viewChanges[signer]?.view ?? 0) >= view) return
  // Check `from`, not `signer`, to recognize our own message: a faulty replica can name any signer.
  if (from !== pbft.env.self && !isViewChange(pbft, message)) return

  state.viewChanges[signer] = message
  joinOthers(pbft)
  awaitNewView(pbft)
}

/** The number of replicas that have requested this view or a higher one. */
function askedFor({ viewChanges }: PbftState, view: View): number {
  return Object.values(viewChanges).filter((message) => message.view >= view).length
}

/**
 * If f + 1 replicas request higher views, one of them is honest, so this replica joins without waiting for its own
 * timer (§4.5.2). It requests the lowest of those views, because a faulty replica could have invented the highest.
 */
function joinOthers(pbft: PbftContext): void {
  const { state } = pbft
  while (askedFor(state, state.view + 1) >= weakQuorumOf(state)) {
    const higher = Object.values(state.viewChanges).flatMap(({ view }) => (view > state.view ? [view] : []))
    askForView(pbft, Math.min(...higher))
  }
}

/**
 * Starts the timer for the new-view message once a quorum has requested the view, so that no honest replica gets more
 * than one view ahead of f + 1 honest ones. A request for a higher view counts too, because that replica's message for
 * this view may have been lost.
 */
function awaitNewView(pbft: PbftContext): void {
  const { state } = pbft
  if (state.changing === undefined || state.awaited !== undefined) return
  if (askedFor(state, state.view) < quorumOf(state)) return

  state.awaited = 'newView'
  startTimer(pbft)
}

/** The view-change timeout. It doubles with each view change that makes no progress, up to a limit. */
export function currentTimeout({ state, options }: PbftContext): Milliseconds {
  const { viewChangeTimeout, viewChangeTimeoutMax } = options
  return Math.min(viewChangeTimeout * 2 ** state.failedViews, viewChangeTimeoutMax)
}

/**
 * The number of disk syncs that a request may wait for, one after another. It needs three: for the primary's
 * pre-prepare, the backups' first vote in a range, and their prepared certificates. Each may first wait for a sync in
 * progress.
 */
const requestSyncs = 6

/**
 * Starts the view-change timer. Not in the paper: it is extended by the time that a quorum's disks need, because any
 * other primary would need that time too.
 */
export function startTimer(pbft: PbftContext): void {
  const timeout = currentTimeout(pbft)
  pbft.env.setTimer('viewChange', timeout, timeout)
  pbft.env.allowForSyncs?.('viewChange', requestSyncs)
}

/** The primary failed to send the new-view message, or to get a request executed, in time. */
export function onViewChangeTimeout(pbft: PbftContext): void {
  const { state } = pbft
  state.awaited = undefined
  state.failedViews++
  askForView(pbft, state.view + 1)
}
