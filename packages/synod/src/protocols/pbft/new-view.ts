import type { Digest } from '../../core/index.ts'
import { isViewChange } from './certificates.ts'
import { stabilize } from './checkpoints.ts'
import { mayVote } from './configuration.ts'
import type { NewView, Sequence, StableCheckpoint, ViewChange } from './messages.ts'
import { propose } from './ordering.ts'
import { record, type PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { requestOf } from './requests.ts'
import { decidedOf } from './state.ts'
import { isPhaseSignedBy, newViewStatement, nullRequest, signedPhase } from './statements.ts'
import { leaveView } from './view-change.ts'

// §4.4: the start of a view.

/**
 * The start of a new view, and the requests that it must decide again. This follows from the view-changes alone, so
 * every replica can check it.
 */
export interface Inheritance {
  /** min-s: the highest stable checkpoint that one of the view-changes proves. */
  readonly stable: StableCheckpoint
  /** The digests for min-s + 1 to max-s. */
  readonly digests: readonly Digest[]
}

/**
 * For each sequence number, the request that was prepared in the highest view, according to all view-changes together;
 * a null request if there is none. A decided request was prepared by f + 1 honest replicas, and one of them is in every
 * quorum.
 */
export function inheritanceOf(viewChanges: readonly ViewChange[]): Inheritance {
  const [first, ...rest] = viewChanges.map(({ stable }) => stable)
  let stable: StableCheckpoint = first ?? { sequence: 0, digest: nullRequest, votes: [] }
  for (const other of rest) if (other.sequence > stable.sequence) stable = other
  const chosen = new Map<Sequence, { readonly view: number; readonly digest: Digest }>()
  let last = stable.sequence
  for (const { sequence, view, digest } of viewChanges.flatMap(({ prepared }) => prepared)) {
    if (view > (chosen.get(sequence)?.view ?? -1)) chosen.set(sequence, { view, digest })
    last = Math.max(last, sequence)
  }
  const digests = Array.from(
    { length: last - stable.sequence },
    (_, i) => chosen.get(stable.sequence + 1 + i)?.digest ?? nullRequest,
  )
  return { stable, digests }
}

/**
 * The primary of the requested view starts it as soon as a quorum has asked for it. Replicas that lost power may have
 * forgotten a request that a liar holds a certificate for. So for a status interval the primary waits for view-changes
 * whose requests it has, since no view with a lost request could go on.
 */
export function beginView(pbft: PbftContext): void {
  const { state, env, options } = pbft
  const { view } = state
  if (state.changing === undefined || primaryOf(state, view) !== env.self) return
  const asked = Object.values(state.viewChanges).filter((message) => message.view === view)
  const known = asked.filter((message) => hasRequests(pbft, message))
  if ((state.waitedFor >= view ? asked : known).length < quorumOf(state)) return
  const viewChanges = [...new Set([...known, ...asked])].slice(0, quorumOf(state))
  const { stable, digests } = inheritanceOf(viewChanges)
  const prePrepares = digests.map((digest, i) =>
    signedPhase(pbft, 'prePrepare', { view, sequence: stable.sequence + 1 + i, digest }),
  )
  const signature = env.sign(newViewStatement(options.instance, { view, viewChanges }))
  const newView: NewView = { type: 'newView', view, viewChanges, prePrepares, signature }
  enterView(pbft, newView)
  for (const id of state.replicas) if (id !== env.self) env.send(id, newView)
}

function hasRequests({ state }: PbftContext, { prepared }: ViewChange): boolean {
  return prepared.every(
    ({ sequence, digest }) =>
      digest === nullRequest || sequence <= decidedOf(state) || requestOf(state, sequence, digest) !== undefined,
  )
}

/** A quorum has asked for the view, and the others had time to do so. */
export function stopWaitingForOthers({ state }: PbftContext): void {
  const asked = Object.values(state.viewChanges).filter(({ view }) => view === state.view)
  if (state.changing !== undefined && asked.length >= quorumOf(state)) state.waitedFor = state.view
}

/** Handles a new-view from the primary, or forwarded by any replica. */
export function onNewView(pbft: PbftContext, message: NewView): void {
  const { state } = pbft
  const isAwaited = state.changing !== undefined && message.view === state.view
  if ((message.view > state.view || isAwaited) && isNewView(pbft, message)) enterView(pbft, message)
}

/**
 * Whether a quorum has asked for the view, each replica with valid proofs, and the primary's proposals follow from
 * these.
 */
function isNewView(pbft: PbftContext, message: NewView): boolean {
  const { state, env, options } = pbft
  const { view, viewChanges, prePrepares } = message
  const primary = primaryOf(state, view)
  const signers = new Set(viewChanges.map(({ signer }) => signer))
  if (viewChanges.length !== quorumOf(state) || signers.size !== viewChanges.length) return false
  if (!env.verify(primary, newViewStatement(options.instance, message), message.signature)) return false
  if (!viewChanges.every((asked) => asked.view === view && isViewChange(pbft, asked))) return false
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

function enterView(pbft: PbftContext, newView: NewView): void {
  const { state } = pbft
  record(pbft, { type: 'newView', newView })
  leaveView(pbft)
  const { stable } = inheritanceOf(newView.viewChanges)
  if (stable.sequence > state.stable.sequence) stabilize(pbft, stable)
  proposeInherited(pbft)
}

/** Accepts the first proposals of the view like any pre-prepare, also after a restart. */
export function proposeInherited(pbft: PbftContext): void {
  const { state } = pbft
  if (state.newView === undefined || state.changing !== undefined || !mayVote(state, pbft.env.self)) return
  state.lastOrdered = state.stable.sequence
  for (const prePrepare of state.newView.prePrepares) {
    const { sequence, view } = prePrepare
    if (sequence > state.stable.sequence && state.slots[sequence]?.accepted?.view !== view) propose(pbft, prePrepare)
    state.lastOrdered = Math.max(state.lastOrdered, sequence)
  }
}
