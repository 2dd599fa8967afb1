// How replicas replace a primary that makes no progress (§4.4 and §4.5.2 of Castro and Liskov's PBFT paper). Time is
// divided into numbered _views_, each with its own primary, so replacing the primary means moving to a later view.
//
// 1. A replica asks for the next view when its view-change timer expires. Up to f replicas may be faulty, so it also
//    asks for a later view when f + 1 others have done so.
// 2. Once a quorum has asked for a view, that view's primary starts it with a new-view message (see `new-view.ts`).
// 3. If the new-view message does not arrive in time, the replicas ask for the view after that.
//
// `state.view` advances as soon as a replica asks for a view. Until the view starts, `state.changing` holds the
// replica's view-change message.

import type { Milliseconds, NodeId } from '../../core/index.ts'
import { isViewChange } from './certificates.ts'
import type { PreparedCertificate, View, ViewChange } from './messages.ts'
import { forgetPace } from './pace.ts'
import { multicast, record, type PbftContext } from './pbft-context.ts'
import { quorumOf, weakQuorumOf } from './quorums.ts'
import type { PbftState } from './state.ts'
import { viewChangeStatement } from './statements.ts'

/**
 * Stops taking part in earlier views, and sends a view-change message for `view` to all replicas. The message tells the
 * new primary what it must preserve: this replica's stable checkpoint, and the requests prepared since then.
 */
export function askForView(pbft: PbftContext, view: View): void {
  const { state, env, options } = pbft
  const { stable } = state
  const prepared = preparedCertificatesOf(state)
  const signature = env.sign(viewChangeStatement(options.instance, { view, stable, prepared }))
  const viewChange: ViewChange = { type: 'viewChange', view, signer: env.self, stable, prepared, signature }

  // This sets `state.view` and `state.changing`. It also persists the message, so that the replica sends exactly the
  // same one again after a restart.
  record(pbft, { type: 'viewChange', viewChange })
  leaveView(pbft)
  multicast(pbft, viewChange)
}

/** Returns the paper's set P, in ascending order. A slot is the replica's state for one sequence number. */
function preparedCertificatesOf({ slots }: PbftState): readonly PreparedCertificate[] {
  return Object.keys(slots)
    .map(Number)
    .toSorted((a, b) => a - b)
    .flatMap((sequence) => slots[sequence]?.prepared ?? [])
}

/** Forgets everything that concerned the old primary, so that the new one is not blamed for the old one's delays. */
export function leaveView({ state, env }: PbftContext): void {
  // Stop the view-change timer. `awaited` is the event that the timer was waiting for.
  state.awaited = undefined
  env.clearTimer('viewChange')

  // Forget whether the old primary seemed to have failed, how long it was silent, and how fast it worked.
  state.suspectsPrimary = undefined
  state.silentIntervals = undefined
  forgetPace(state)

  // Drop the old primary's proposals that this replica has not accepted.
  for (const slot of Object.values(state.slots)) slot.proposed = undefined

  // Requests that are still unexecuted keep waiting, but their ages restart, to give the new primary the full timeout.
  for (const [origin, { request, digest }] of Object.entries(state.waiting))
    state.waiting[origin] = { request, digest, age: 0, ageOfOrigin: 0 }
}

/**
 * Handles a view-change message. Only the latest message of each signer is kept. Otherwise a faulty replica could
 * exhaust this replica's memory by asking for one view after another.
 */
export function onViewChange(pbft: PbftContext, message: ViewChange, from: NodeId): void {
  const { state } = pbft
  const { view, signer } = message

  const isTooLate = view < state.view || (view === state.view && state.changing === undefined)
  const latestViewOfSigner = state.viewChanges[signer]?.view ?? 0
  if (isTooLate || view <= latestViewOfSigner) return

  // `isViewChange` verifies the signatures, which our own message does not need. We recognize our own message by `from`
  // and not by `signer`, because a faulty replica can write any name into `signer`.
  if (from !== pbft.env.self && !isViewChange(pbft, message)) return

  state.viewChanges[signer] = message
  joinHigherViews(pbft)
  awaitNewView(pbft)
}

/** Counts the replicas that have asked for `view` or a higher one. */
function askedFor({ viewChanges }: PbftState, view: View): number {
  return Object.values(viewChanges).filter((message) => message.view >= view).length
}

/**
 * If f + 1 replicas (a _weak quorum_) ask for higher views, at least one of them is honest. This replica then joins
 * them without waiting for its own timer (§4.5.2).
 */
function joinHigherViews(pbft: PbftContext): void {
  const { state } = pbft

  // Each round raises `state.view`, until fewer than f + 1 replicas are ahead of it.
  while (askedFor(state, state.view + 1) >= weakQuorumOf(state)) {
    const requestedViews = Object.values(state.viewChanges).map(({ view }) => view)
    const higher = requestedViews.filter((view) => view > state.view)
    // Take the lowest of them, because a faulty replica may have invented the highest.
    askForView(pbft, Math.min(...higher))
  }
}

/**
 * Starts the timer that waits for the new-view message, but only once a quorum has asked for the view. A replica that
 * started the timer alone would time out again and again, and run ahead of the others. With this rule, no honest
 * replica gets more than one view ahead of f + 1 honest ones.
 */
function awaitNewView(pbft: PbftContext): void {
  const { state } = pbft
  const isChangingView = state.changing !== undefined
  const isTimerRunning = state.awaited !== undefined
  if (!isChangingView || isTimerRunning) return

  // Replicas that have asked for a higher view count too, because their messages for this view may have been lost.
  if (askedFor(state, state.view) < quorumOf(state)) return

  state.awaited = 'newView'
  startTimer(pbft)
}

/** Returns the view-change timeout. Each view change that brings no progress doubles it, up to a limit. */
export function currentTimeout({ state, options }: PbftContext): Milliseconds {
  const { viewChangeTimeout, viewChangeTimeoutMax } = options
  return Math.min(viewChangeTimeout * 2 ** state.failedViews, viewChangeTimeoutMax)
}

/**
 * The most disk syncs that a request has to wait for in a row. The request needs three writes to become durable:
 *
 * 1. The primary's pre-prepare.
 * 2. The record that a backup writes before it first votes in a new range of sequence numbers.
 * 3. The backup's prepared certificate.
 *
 * Each write may first have to wait for a sync that is already in progress, which doubles the number.
 */
const requestSyncs = 6

/** Starts the view-change timer. */
export function startTimer(pbft: PbftContext): void {
  // `setTimer` takes a minimum and a maximum delay. This timer needs no randomness, so they are equal.
  const timeout = currentTimeout(pbft)
  pbft.env.setTimer('viewChange', timeout, timeout)

  // This is not in the paper. If a quorum's disks are slow, any other primary would be just as slow, so the timer is
  // extended by the time that those disks need for a request.
  pbft.env.allowForSyncs?.('viewChange', requestSyncs)
}

/** Called when the primary has taken too long to send its new-view message, or to get a request executed. */
export function onViewChangeTimeout(pbft: PbftContext): void {
  const { state } = pbft
  state.awaited = undefined
  state.failedViews++
  askForView(pbft, state.view + 1)
}
