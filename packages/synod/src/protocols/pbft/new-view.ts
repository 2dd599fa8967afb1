import type { Digest } from '../../core/index.ts'
import { isViewChange } from './certificates.ts'
import { stabilize } from './checkpoints.ts'
import { mayVote } from './configuration.ts'
import type { NewView, Sequence, StableCheckpoint, ViewChange } from './messages.ts'
import { storeProposed } from './ordering.ts'
import { record, type PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { requestOf } from './requests.ts'
import { decidedOf } from './state.ts'
import { isPhaseSignedBy, newViewStatement, nullRequest, signedPhase } from './statements.ts'
import { leaveView } from './view-change.ts'

// Starts a new view (§4.4 of the PBFT paper). Once a quorum has sent view-change messages, the new primary sends a
// new-view message. It contains those messages, and a pre-prepare for every request that an earlier view may have
// decided. Each backup repeats the primary's computation before it enters the view.
//
// While a replica waits for a view to start, `state.view` is already that view, and `state.changing` holds the
// replica's own view-change message. The "null request" is a no-op that fills a sequence number.

/**
 * The checkpoint at which a new view starts, and the requests that it must order again. Both are computed from the
 * view-change messages alone, so every replica can verify them.
 */
export interface Inheritance {
  /** The highest stable checkpoint in any of the view-change messages. */
  readonly stable: StableCheckpoint
  /** The digest for each sequence number after that checkpoint, up to the highest one that was prepared. */
  readonly digests: readonly Digest[]
}

/**
 * For each sequence number, picks the request that was prepared in the highest view across all view-change messages, or
 * the null request if there is none. This preserves decisions: a decided request was prepared by f + 1 honest replicas,
 * and every quorum includes one of them.
 *
 * For example, if the highest stable checkpoint is at 3:
 *
 *     sequence number    4              5              6
 *     a has prepared     x in view 5
 *     b has prepared     y in view 7
 *     c has prepared                                   z in view 1
 *     result             y              null request   z
 */
export function inheritanceOf(viewChanges: readonly ViewChange[]): Inheritance {
  const stable = highestStableCheckpoint(viewChanges)

  const chosen = new Map<Sequence, { readonly view: number; readonly digest: Digest }>()
  let last = stable.sequence
  for (const { sequence, view, digest } of viewChanges.flatMap(({ prepared }) => prepared)) {
    // Views start at 0, so with -1 the first certificate for a sequence number is always taken.
    if (view > (chosen.get(sequence)?.view ?? -1)) chosen.set(sequence, { view, digest })
    last = Math.max(last, sequence)
  }

  const digests = Array.from(
    { length: last - stable.sequence },
    (_, i) => chosen.get(stable.sequence + 1 + i)?.digest ?? nullRequest,
  )
  return { stable, digests }
}

/** The highest stable checkpoint in the messages. Without any message, it is the initial one, before any request. */
function highestStableCheckpoint(viewChanges: readonly ViewChange[]): StableCheckpoint {
  const [first, ...rest] = viewChanges.map(({ stable }) => stable)
  let stable: StableCheckpoint = first ?? { sequence: 0, digest: nullRequest, votes: [] }
  for (const other of rest) if (other.sequence > stable.sequence) stable = other
  return stable
}

/**
 * On the new primary, starts the view once a quorum has sent view-change messages for it.
 *
 * Those messages name requests only by digest. A faulty replica may name a request that the honest replicas lost in a
 * power failure, and a view that inherits a lost request cannot make progress. The primary therefore prefers messages
 * whose requests it has:
 *
 * 1. At first, only those messages count toward the quorum.
 * 2. If a quorum has sent messages, but too few of them count, the primary waits for the remaining replicas.
 * 3. At the next tick of the periodic status timer, `stopWaitingForOthers` ends the wait. Then all messages count.
 */
export function beginView(pbft: PbftContext): void {
  const { state, env, options } = pbft
  const { view } = state
  if (state.changing === undefined || primaryOf(state, view) !== env.self) return

  const received = Object.values(state.viewChanges).filter((message) => message.view === view)
  const withKnownRequests = received.filter((message) => hasRequests(pbft, message))
  // `waitedFor` is the last view in which `stopWaitingForOthers` has ended the wait.
  const isWaitOver = state.waitedFor >= view
  const usable = isWaitOver ? received : withKnownRequests
  if (usable.length < quorumOf(state)) return

  // Take exactly one quorum. The messages with known requests come first, and the set drops their second occurrence.
  const viewChanges = [...new Set([...withKnownRequests, ...received])].slice(0, quorumOf(state))

  const { stable, digests } = inheritanceOf(viewChanges)
  const prePrepares = digests.map((digest, i) =>
    signedPhase(pbft, 'prePrepare', { view, sequence: stable.sequence + 1 + i, digest }),
  )
  const signature = env.sign(newViewStatement(options.instance, { view, viewChanges }))
  const newView: NewView = { type: 'newView', view, viewChanges, prePrepares, signature }

  enterView(pbft, newView)
  for (const id of state.replicas) if (id !== env.self) env.send(id, newView)
}

/** Whether this replica has, or has already decided, every request that the view-change message reports. */
function hasRequests({ state }: PbftContext, { prepared }: ViewChange): boolean {
  return prepared.every(
    ({ sequence, digest }) =>
      digest === nullRequest || sequence <= decidedOf(state) || requestOf(state, sequence, digest) !== undefined,
  )
}

/** Called at each tick of the status timer. Ends the wait in `beginView`, if a quorum has requested the view. */
export function stopWaitingForOthers({ state }: PbftContext): void {
  const received = Object.values(state.viewChanges).filter(({ view }) => view === state.view)
  if (state.changing !== undefined && received.length >= quorumOf(state)) state.waitedFor = state.view
}

/** Handles a new-view message, sent by the primary or forwarded by any replica. */
export function onNewView(pbft: PbftContext, message: NewView): void {
  const { state } = pbft
  const isAwaited = state.changing !== undefined && message.view === state.view
  if ((message.view > state.view || isAwaited) && isValidNewView(pbft, message)) enterView(pbft, message)
}

/** Checks that the message has valid view-change messages from a quorum, and that its pre-prepares follow from them. */
function isValidNewView(pbft: PbftContext, message: NewView): boolean {
  const { state, env, options } = pbft
  const { view, viewChanges, prePrepares } = message
  const primary = primaryOf(state, view)

  const signers = new Set(viewChanges.map(({ signer }) => signer))
  if (viewChanges.length !== quorumOf(state) || signers.size !== viewChanges.length) return false
  if (!env.verify(primary, newViewStatement(options.instance, message), message.signature)) return false
  if (!viewChanges.every((viewChange) => viewChange.view === view && isViewChange(pbft, viewChange))) return false

  const { stable, digests } = inheritanceOf(viewChanges)
  return (
    prePrepares.length === digests.length &&
    prePrepares.every(
      (prePrepare, i) =>
        prePrepare.view === view &&
        prePrepare.sequence === stable.sequence + 1 + i &&
        prePrepare.digest === digests[i] &&
        isPhaseSignedBy(pbft, 'prePrepare', prePrepare, primary, prePrepare.signature),
    )
  )
}

/** Enters the view that a valid new-view message starts, adopts its checkpoint, and votes on its pre-prepares. */
function enterView(pbft: PbftContext, newView: NewView): void {
  const { state } = pbft
  record(pbft, { type: 'newView', newView })
  // The previous view is over, so reset the timers and measurements that concerned its primary.
  leaveView(pbft)

  const { stable } = inheritanceOf(newView.viewChanges)
  if (stable.sequence > state.stable.sequence) stabilize(pbft, stable)
  proposeInherited(pbft)
}

/**
 * Handles the pre-prepares in the new-view message as if the primary had sent them one by one. Also called after a
 * restart, and when a replica that had lost data may vote again.
 */
export function proposeInherited(pbft: PbftContext): void {
  const { state } = pbft
  if (state.newView === undefined || state.changing !== undefined || !mayVote(state, pbft.env.self)) return

  // Recompute the highest sequence number that has a pre-prepare in this view.
  state.lastOrdered = state.stable.sequence
  for (const prePrepare of state.newView.prePrepares) {
    const { sequence, view } = prePrepare
    // Skip what a stable checkpoint covers, and what this replica accepted before it restarted.
    const isPending = sequence > state.stable.sequence && state.slots[sequence]?.accepted?.view !== view
    if (isPending) storeProposed(pbft, prePrepare)
    state.lastOrdered = Math.max(state.lastOrdered, sequence)
  }
}
