import type { Digest, Index, NodeId, SnapshotId } from '../../core/index.ts'
import { configurationOf, isJoining } from './configuration.ts'
import type { Offer, Sequence, Signed, Snapshot, Status } from './messages.ts'
import { acceptProposed } from './ordering.ts'
import { record, type PbftContext } from './pbft-context.ts'
import { weakQuorumOf } from './quorums.ts'
import { forgetExecuted } from './requests.ts'
import { decidedOf } from './state.ts'
import { digestOfSnapshot, equalVouchers, validVouchers, vouchFor } from './vouchers.ts'

// Differs from §4.3, where a checkpoint is a full copy of the state. Here a checkpoint is a digest, and only some
// checkpoints also have a state machine snapshot. All replicas take snapshots at the same sequence numbers, so f + 1 of
// them can attest to one. An attestation is called a "voucher" (`vouchers.ts`).
//
// A replica's own snapshot is in `state.taking` while the member writes it, and in `state.taken` until it is adopted,
// which discards the requests that it covers. A lagging replica installs a peer's snapshot instead (`onOffer`).

/**
 * Asks the member for a snapshot if one is due at this sequence number. Called on execution, and again after a restart,
 * which may have interrupted the snapshot.
 */
export function takeSnapshotIfDue({ state, env }: PbftContext, sequence: Sequence): void {
  const { due } = state
  if (due?.id.index !== sequence) return

  // The member writes one snapshot at a time, and may still be writing an earlier one.
  state.taking.push({ snapshot: due, vouchers: {} })
  env.takeSnapshot(due.id)
}

/** Called when the member has written a snapshot and no longer needs the requests up to `through`. */
export function compact(pbft: PbftContext, id: SnapshotId, through: Index): void {
  const { state } = pbft
  const begun = state.taking.find((other) => other.snapshot.id.index === id.index)
  // Ignore a snapshot that we are no longer waiting for, or that is no newer than the adopted one.
  if (begun === undefined || id.index <= (state.snapshot?.id.index ?? 0)) return

  state.taking = state.taking.filter((other) => other.snapshot.id.index > id.index)
  const taken = { snapshot: { ...begun.snapshot, id }, vouchers: begun.vouchers, through }
  state.taken.push(taken)

  vouchFor(pbft, taken)
  adoptSnapshot(pbft)
}

/**
 * Discards the requests that a written snapshot covers, once its checkpoint is stable. Until then, a view change may
 * have to report them, and a lagging replica may need them to vote for the checkpoint. The snapshot also needs f + 1
 * attestations, because this replica may be the only one that can supply it.
 */
export function adoptSnapshot(pbft: PbftContext): void {
  const { state } = pbft
  for (const taken of state.taken) {
    const { index } = taken.snapshot.id
    const vouchers = equalVouchers(pbft, taken)
    if (index > state.stable.sequence || vouchers.length < weakQuorumOf(state)) continue

    state.taken = state.taken.filter((other) => other.snapshot.id.index > index)
    const through = Math.max(state.compacted, taken.through)
    record(pbft, { type: 'snapshot', snapshot: { ...taken.snapshot, vouchers }, through })
  }
}

/** Called when the member deletes a snapshot file that was never adopted. */
export function abandonSnapshot({ state }: PbftContext, index: Index): void {
  state.taken = state.taken.filter((other) => other.snapshot.id.index !== index)
}

/** Offers the latest snapshot to a replica that cannot catch up from this replica's log. */
export function offerSnapshot({ state, env }: PbftContext, { decided, view }: Status, to: NodeId): void {
  const { snapshot, compacted } = state
  if (snapshot === undefined) return

  // A joining member cannot replay from the first request, and neither can a replica that has lost its state.
  const isNew = decided === 0
  // The peer lacks the proofs that it would need to move from one configuration to the next.
  const isOutdated = configurationOf(view) < snapshot.executed.configuration
  if (decided < compacted || isNew || isOutdated) env.sendAhead(to, { type: 'offer', snapshot })
}

/**
 * Handles a peer's offer of a snapshot, in two stages. A single offer may be forged, so at first offers are only
 * counted. Once f + 1 replicas have offered or attested to the same snapshot, it is "confirmed", and the member
 * downloads it. The member delivers the next offer of a confirmed snapshot only when the file is on disk, so that offer
 * installs it.
 */
export function onOffer(pbft: PbftContext, { snapshot }: Offer, from: NodeId): void {
  const { state, env } = pbft
  if (snapshot.id.index <= decidedOf(state)) return
  // An older configuration would make us trust voters that were removed, possibly for being faulty.
  if (snapshot.executed.configuration < (state.repair?.configuration ?? 0)) return

  const digest = digestOfSnapshot(pbft, snapshot)
  const known = state.confirmed[digest]
  const vouchers = withVouchers(pbft, known?.vouchers ?? [], snapshot, digest)
  const confirmed = { ...snapshot, vouchers }

  if (known !== undefined) {
    state.confirmed[digest] = confirmed
    // Wait for the proof that the checkpoint is stable, or we would discard certificates that a view change must
    // report. Requests prepared in an earlier configuration are decided or lost by now.
    const isLater = isJoining(state) || snapshot.executed.configuration > state.configuration
    if (isLater || snapshot.id.index <= state.stable.sequence) install(pbft, confirmed)
    return
  }

  state.offers[from] = digest
  const hasAttested = (id: NodeId): boolean => vouchers.some(({ signer }) => signer === id)
  // Count only current voters. An offer from a removed faulty replica would otherwise add to those from f current ones.
  const same = state.replicas.filter((id) => hasAttested(id) || (id !== env.self && state.offers[id] === digest))
  if (same.length >= weakQuorumOf(state)) state.confirmed[digest] = confirmed
}

/**
 * Collects attestations across offers. Faulty replicas may offer a genuine snapshot without its attestations, which the
 * next lagging replica needs.
 */
function withVouchers(
  pbft: PbftContext,
  known: readonly Signed[],
  { id, vouchers }: Snapshot,
  digest: Digest,
): Signed[] {
  const lacking = pbft.state.replicas.filter((other) => !known.some(({ signer }) => signer === other))
  return [...known, ...validVouchers(pbft, { index: id.index, digest, vouchers }, lacking)]
}

/** Whether f + 1 replicas have confirmed this snapshot, so that the member may download it. */
export function expectsSnapshot({ state }: PbftContext, { index, term, digest }: SnapshotId): boolean {
  return Object.values(state.confirmed).some(({ id }) => id.index === index && id.term === term && id.digest === digest)
}

/** Replaces this replica's log and state machine with a peer's snapshot, which is already on disk. */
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
  // The next pre-prepare may have been held back by the limit on undecided bytes.
  acceptProposed(pbft, id.index + 1)
}
