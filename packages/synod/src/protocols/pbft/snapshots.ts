import type { Digest, Index, NodeId, SnapshotId } from '../../core/index.ts'
import { configurationOf, isJoining } from './configuration.ts'
import type { Offer, Sequence, Signed, Snapshot, Status } from './messages.ts'
import { acceptProposed } from './ordering.ts'
import { record, type PbftContext } from './pbft-context.ts'
import { weakQuorumOf } from './quorums.ts'
import { forgetExecuted } from './requests.ts'
import { decidedOf } from './state.ts'
import { digestOfSnapshot, matchingVouchers, validVouchers, vouchFor } from './vouchers.ts'

// Snapshots of the state machine, which let a replica discard old requests and let a lagging replica catch up. In the
// PBFT paper, every checkpoint is a full copy of the state. Here a checkpoint is only a digest, and some checkpoints
// also have a snapshot. The snapshot's file is handled by the "member", the code around this replica.
//
// Up to f replicas may be faulty, so a snapshot is trusted only if f + 1 replicas (a "weak quorum") vouch for it. All
// replicas take their snapshots at the same sequence numbers, and each signs a "voucher" for the snapshot that it got.
//
// A replica's own snapshot moves through three fields:
// 1. `state.taking`, while the member writes it.
// 2. `state.taken`, while it waits for vouchers, and for a quorum to sign its checkpoint, which is then "stable".
// 3. `state.snapshot`, once it is "adopted". The requests that it covers are then discarded.
//
// A "configuration" is a numbered period with one set of voters.

/**
 * Asks the member for a snapshot if one is due at this sequence number. Called on execution, and again after a restart,
 * which may have interrupted the snapshot.
 */
export function takeSnapshotIfDue({ state, env }: PbftContext, sequence: Sequence): void {
  // `due` describes the latest snapshot that has become due. Its index is a sequence number.
  const { due } = state
  if (due?.id.index !== sequence) return

  // `taking` is a list, because the member may still be writing an earlier snapshot.
  state.taking.push({ snapshot: due, vouchers: {} })
  env.takeSnapshot(due.id)
}

/** Called when the member has written a snapshot and no longer needs the requests up to `through`. */
export function compact(pbft: PbftContext, id: SnapshotId, through: Index): void {
  const { state } = pbft
  const inProgress = state.taking.find((other) => other.snapshot.id.index === id.index)
  // Ignore a snapshot that we are no longer waiting for, or that is no newer than the adopted one.
  if (inProgress === undefined || id.index <= (state.snapshot?.id.index ?? 0)) return

  state.taking = state.taking.filter((other) => other.snapshot.id.index > id.index)
  // The member's `id` replaces ours, because it includes the digest of the file.
  const taken = { snapshot: { ...inProgress.snapshot, id }, vouchers: inProgress.vouchers, through }
  state.taken.push(taken)

  vouchFor(pbft, taken)
  adoptSnapshot(pbft)
}

/**
 * Adopts each written snapshot that meets two conditions, and discards the requests that the snapshot covers.
 *
 * - Its checkpoint is stable. Until then, a view change may have to report those requests, and a lagging replica may
 *   need them to vote for the checkpoint.
 * - It has f + 1 vouchers. This replica may be the only one that can supply the snapshot to a lagging replica, which
 *   would not trust it otherwise.
 */
export function adoptSnapshot(pbft: PbftContext): void {
  const { state } = pbft
  for (const taken of state.taken) {
    const { index } = taken.snapshot.id
    const vouchers = matchingVouchers(pbft, taken)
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

  // The requests that the peer needs next have been discarded here.
  const isBehindOurLog = decided < compacted
  // The peer may be joining, or may have lost its state. It may then be unable to replay from the first request.
  const isNew = decided === 0
  // The peer lacks the proofs that it would need to move from its configuration to the snapshot's.
  const isOutdated = configurationOf(view) < snapshot.executed.configuration
  if (isBehindOurLog || isNew || isOutdated) env.sendAhead(to, { type: 'offer', snapshot })
}

/**
 * Handles a peer's offer of a snapshot. Peers repeat their offers, and it takes at least two to install a snapshot:
 *
 * 1. A single offer may be forged, so at first offers are only counted. Once f + 1 replicas have offered or vouched for
 *    the same snapshot, it is "confirmed".
 * 2. The member holds back the next offer of a confirmed snapshot (see `expectsSnapshot`), and downloads the file. So
 *    when that offer arrives here, the file is on disk, and the snapshot can be installed.
 */
export function onOffer(pbft: PbftContext, { snapshot }: Offer, from: NodeId): void {
  const { state } = pbft
  if (snapshot.id.index <= decidedOf(state)) return
  // A replica that is under repair after a loss of data remembers which configuration it was in. A snapshot from an
  // older one would make it trust voters that were removed, possibly for being faulty.
  if (snapshot.executed.configuration < (state.repair?.configuration ?? 0)) return

  const digest = digestOfSnapshot(pbft, snapshot)
  const known = state.confirmed[digest]
  const vouchers = mergeVouchers(pbft, known?.vouchers ?? [], snapshot, digest)
  const offered = { ...snapshot, vouchers }

  if (known === undefined) countOffer(pbft, offered, digest, from)
  else installIfSafe(pbft, offered, digest)
}

/** Step 1: notes the offer, and confirms the snapshot once f + 1 replicas support it. */
function countOffer({ state, env }: PbftContext, snapshot: Snapshot, digest: Digest, from: NodeId): void {
  state.offers[from] = digest

  const hasVouched = (id: NodeId): boolean => snapshot.vouchers.some(({ signer }) => signer === id)
  // Count only current voters. An offer from a removed faulty replica would otherwise add to those from f current ones.
  const supporters = state.replicas.filter((id) => hasVouched(id) || (id !== env.self && state.offers[id] === digest))
  if (supporters.length >= weakQuorumOf(state)) state.confirmed[digest] = snapshot
}

/** Step 2: installs a confirmed snapshot, unless a view change may still need what that would discard. */
function installIfSafe(pbft: PbftContext, snapshot: Snapshot, digest: Digest): void {
  const { state } = pbft
  // This copy may have more vouchers than the stored one.
  state.confirmed[digest] = snapshot

  // Installing discards the requests up to the snapshot. But a view change must report those that this replica has
  // prepared above the stable checkpoint, so normally wait until that checkpoint has reached the snapshot.
  //
  // A joining replica has prepared nothing. And if the snapshot is from a later configuration, this replica's own
  // configuration is over, and has no more view changes.
  const hasNothingToReport = isJoining(state) || snapshot.executed.configuration > state.configuration
  if (hasNothingToReport || snapshot.id.index <= state.stable.sequence) install(pbft, snapshot)
}

/**
 * Adds an offer's valid vouchers to the `known` ones from earlier offers. A faulty replica may offer a genuine snapshot
 * without its vouchers, but this replica needs them in order to pass the snapshot on to the next lagging replica.
 */
function mergeVouchers(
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

  // To save memory, a replica may put off accepting a large request until that request is the next to be decided. The
  // request after the snapshot is now the next one, so accept it if it has been waiting.
  acceptProposed(pbft, id.index + 1)
}
