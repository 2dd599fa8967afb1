import type { Digest, Index, NodeId, SnapshotId } from '../../core/index.ts'
import { configurationOf, isNewcomer } from './configuration.ts'
import type { Offer, Sequence, Signed, Snapshot, Status } from './messages.ts'
import { acceptProposed } from './ordering.ts'
import { record, type PbftContext } from './pbft-context.ts'
import { weakQuorumOf } from './quorums.ts'
import { forgetExecuted } from './requests.ts'
import { decidedOf } from './state.ts'
import { digestOfSnapshot, equalVouchers, validVouchers, vouchFor } from './vouchers.ts'

// Not in the paper's §4.3, whose checkpoints are whole states. Here a checkpoint is a digest, and a few of them are also
// snapshots of the state machine. All replicas take these after the same requests, so f + 1 of them can confirm one.

/**
 * Asks the member for a snapshot if one is due after this decision: when it was executed, and again after a restart,
 * which may have interrupted the member.
 */
export function takeSnapshotIfDue({ state, env }: PbftContext, sequence: Sequence): void {
  const { due } = state
  if (due?.id.index !== sequence) return
  // The member takes one at a time, so it may still be writing an earlier one.
  state.taking.push({ snapshot: due, vouchers: {} })
  env.takeSnapshot(due.id)
}

/** The member has written a snapshot, and needs no requests up to `through` any more. */
export function compact(pbft: PbftContext, id: SnapshotId, through: Index): void {
  const { state } = pbft
  const begun = state.taking.find((one) => one.snapshot.id.index === id.index)
  if (begun === undefined || id.index <= (state.snapshot?.id.index ?? 0)) return
  state.taking = state.taking.filter((one) => one.snapshot.id.index > id.index)
  const taken = { snapshot: { ...begun.snapshot, id }, vouchers: begun.vouchers, through }
  state.taken.push(taken)
  vouchFor(pbft, taken)
  adoptSnapshot(pbft)
}

/**
 * Replaces requests by the snapshot that was taken, once its checkpoint is stable. Up to then a view change may have to
 * report these requests, and a replica that lags may need them to vote for the checkpoint. It also needs f + 1
 * vouchers: this replica may be the only one from which a laggard can get it.
 */
export function adoptSnapshot(pbft: PbftContext): void {
  const { state } = pbft
  for (const taken of state.taken) {
    const { index } = taken.snapshot.id
    const vouchers = equalVouchers(pbft, taken)
    if (index > state.stable.sequence || vouchers.length < weakQuorumOf(state)) continue
    state.taken = state.taken.filter((one) => one.snapshot.id.index > index)
    const through = Math.max(state.compacted, taken.through)
    record(pbft, { type: 'snapshot', snapshot: { ...taken.snapshot, vouchers }, through })
  }
}

/** The member deletes the file of a snapshot that has waited in vain. */
export function giveUp({ state }: PbftContext, index: Index): void {
  state.taken = state.taken.filter((one) => one.snapshot.id.index !== index)
}

/** Offers the newest snapshot to a replica that lacks requests which are forgotten here. */
export function offerSnapshot({ state, env }: PbftContext, { decided, view }: Status, to: NodeId): void {
  const { snapshot, compacted } = state
  if (snapshot === undefined) return
  // A newcomer cannot begin with the first request, nor can a replica that has lost its state.
  const isNew = decided === 0
  // It lacks the proofs with which it could follow from one configuration to the next.
  const isOutdated = configurationOf(view) < snapshot.executed.configuration
  if (decided < compacted || isNew || isOutdated) env.sendAhead(to, { type: 'offer', snapshot })
}

/**
 * A single replica may lie about a snapshot, so the first offers are only counted. The member fetches the bytes once
 * f + 1 have offered or vouched for the same; the next such offer arrives when they are on the disk.
 */
export function onOffer(pbft: PbftContext, { snapshot }: Offer, from: NodeId): void {
  const { state, env } = pbft
  if (snapshot.id.index <= decidedOf(state)) return
  // It would trust voters again that were removed, perhaps because they lie.
  if (snapshot.executed.configuration < (state.repair?.configuration ?? 0)) return
  const digest = digestOfSnapshot(pbft, snapshot)
  const before = state.confirmed[digest]
  const vouchers = withVouchers(pbft, before?.vouchers ?? [], snapshot, digest)
  const confirmed = { ...snapshot, vouchers }
  if (before !== undefined) {
    state.confirmed[digest] = confirmed
    // Otherwise the replica would forget what it has prepared and must report. The proof of the checkpoint follows. What
    // it has prepared in an earlier configuration is decided or lost by now.
    const isLater = isNewcomer(state) || snapshot.executed.configuration > state.configuration
    if (isLater || snapshot.id.index <= state.stable.sequence) install(pbft, confirmed)
    return
  }
  state.offers[from] = digest
  const vouches = (id: NodeId): boolean => vouchers.some(({ signer }) => signer === id)
  // The offer of a removed liar would count beside those of f present ones.
  const same = state.replicas.filter((id) => vouches(id) || (id !== env.self && state.offers[id] === digest))
  if (same.length >= weakQuorumOf(state)) state.confirmed[digest] = confirmed
}

/** Liars may have confirmed a true snapshot without its vouchers, which the next laggard needs. */
function withVouchers(
  pbft: PbftContext,
  known: readonly Signed[],
  { id, vouchers }: Snapshot,
  digest: Digest,
): Signed[] {
  const lacking = pbft.state.replicas.filter((one) => !known.some(({ signer }) => signer === one))
  return [...known, ...validVouchers(pbft, { index: id.index, digest, vouchers }, lacking)]
}

export function expects({ state }: PbftContext, { index, term, digest }: SnapshotId): boolean {
  return Object.values(state.confirmed).some(({ id }) => id.index === index && id.term === term && id.digest === digest)
}

function install(pbft: PbftContext, snapshot: Snapshot): void {
  const { state, env } = pbft
  const { id } = snapshot
  record(pbft, { type: 'snapshot', snapshot, through: id.index })
  state.offers = {}
  state.confirmed = {}
  state.taking = []
  state.taken = []
  state.lastOrdered = Math.max(state.lastOrdered, id.index)
  forgetExecuted(pbft)
  env.reconfigured(state.membership, id.index)
  env.install(id)
  // It may have waited for room.
  acceptProposed(pbft, id.index + 1)
}
