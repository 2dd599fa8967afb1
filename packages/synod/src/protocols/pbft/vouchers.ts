import { Writer, type Digest, type NodeId } from '../../core/index.ts'
import { writeSnapshot } from './codec.ts'
import type { Signed, Snapshot, Vouch } from './messages.ts'
import { replicasMax } from './options.ts'
import { followersOf, type PbftContext } from './pbft-context.ts'
import type { OwnSnapshot } from './state.ts'
import { snapshotStatement, type Verifying } from './statements.ts'

// Not in the paper. A member that is busy or out of disk space skips a snapshot, so honest replicas may have different
// ones. Each replica therefore signs an attestation (a "voucher" in the code) for every snapshot that it writes. With
// f + 1 attestations, a single replica can prove a snapshot to a lagging one. No replica discards requests until it has
// them.
//
// The replica's own snapshots are in `state.taking` while they are written, in `state.taken` while they collect
// attestations, and finally in `state.snapshot`.

/** All releases must compute the same digest, so it always uses the encoding of format version 3. */
export function digestOfSnapshot({ env }: Verifying, snapshot: Snapshot): Digest {
  const out = new Writer(1024)
  out.version = 3
  writeSnapshot({ ...snapshot, vouchers: [] }, out)
  return env.digest(out.control.slice(0, out.length))
}

/** Returns the attestations that have a valid signature from one of `signers`, at most one per signer. */
export function validVouchers(
  { env, options }: PbftContext,
  { index, digest, vouchers }: Pick<Vouch, 'index' | 'digest' | 'vouchers'>,
  signers: readonly NodeId[],
): Signed[] {
  if (vouchers.length > replicasMax) return []

  const statement = snapshotStatement(options.instance, { index, digest })
  return signers.flatMap((id) => {
    const voucher = vouchers.find(({ signer }) => signer === id)
    return voucher !== undefined && env.verify(id, statement, voucher.signature) ? [voucher] : []
  })
}

/** Signs and sends an attestation for a snapshot that the member has written. */
export function vouchFor(pbft: PbftContext, local: OwnSnapshot): void {
  const { env, options } = pbft
  const digest = digestOfSnapshot(pbft, local.snapshot)
  const statement = snapshotStatement(options.instance, { index: local.snapshot.id.index, digest })
  local.vouchers[env.self] = { digest, signature: env.sign(statement) }
  sendVoucher(pbft, local)
}

/** Resends attestations, which may have been lost or arrived before the peers reached the snapshot. */
export function repeatVouchers(pbft: PbftContext): void {
  for (const local of pbft.state.taken) sendVoucher(pbft, local)
}

/**
 * Sends our attestation to all peers, and asks for theirs. Nothing is sent until the snapshot's checkpoint is stable,
 * because a replica that installs the snapshot never votes for that checkpoint.
 */
function sendVoucher({ state, env }: PbftContext, { snapshot, vouchers }: OwnSnapshot): void {
  const voucher = vouchers[env.self]
  if (voucher === undefined || snapshot.id.index > state.stable.sequence) return

  const signed = [{ signer: env.self, signature: voucher.signature }]
  const message: Vouch = {
    type: 'vouch',
    index: snapshot.id.index,
    digest: voucher.digest,
    vouchers: signed,
    asks: true,
  }
  for (const id of followersOf(state)) if (id !== env.self) env.sendAhead(id, message)
}

/**
 * Handles a peer's attestations. If the peer `asks` about the snapshot that we have adopted, it gets the attestations
 * that we hold. Otherwise we keep the peer's, even for a snapshot that we are still writing: by the time that we
 * finish, the peer may have stopped sending them.
 */
export function onVouch(pbft: PbftContext, { index, digest, vouchers, asks }: Vouch, from: NodeId): void {
  const { state, env } = pbft
  const { snapshot } = state
  if (asks && snapshot?.id.index === index) {
    env.sendAhead(from, { type: 'vouch', index, digest, vouchers: snapshot.vouchers, asks: false })
    return
  }

  const local = [...state.taking, ...state.taken].find((candidate) => candidate.snapshot.id.index === index)
  if (local === undefined) return

  const lacking = state.replicas.filter((id) => local.vouchers[id] === undefined)
  for (const { signer, signature } of validVouchers(pbft, { index, digest, vouchers }, lacking))
    local.vouchers[signer] = { digest, signature }
}

/** Returns the attestations from current voters that match this replica's own. */
export function equalVouchers({ state, env }: PbftContext, { vouchers }: OwnSnapshot): Signed[] {
  return state.replicas.flatMap((signer) => {
    const voucher = vouchers[signer]
    const isEqual = voucher !== undefined && voucher.digest === vouchers[env.self]?.digest
    return isEqual ? [{ signer, signature: voucher.signature }] : []
  })
}
