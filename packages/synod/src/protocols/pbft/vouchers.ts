import { Writer, type Digest, type NodeId } from '../../core/index.ts'
import { writeSnapshot } from './codec-fields.ts'
import type { Signed, Snapshot, Vouch } from './messages.ts'
import { replicasMax } from './options.ts'
import { followersOf, type PbftContext } from './pbft-context.ts'
import type { OwnSnapshot } from './state.ts'
import { snapshotStatement, type Verifying } from './statements.ts'

// A "voucher" is a replica's signed attestation that it has written a certain snapshot. The PBFT paper has none.
//
// Up to f replicas may be faulty, so a lagging replica needs the word of f + 1 before it trusts a snapshot. It cannot
// count on f + 1 peers having the same one, because a replica that is busy or out of disk space skips a snapshot. With
// f + 1 vouchers, a single peer can prove its snapshot. No replica discards requests until it has that many.
//
// Each of the replica's own snapshots passes through three places:
//
// 1. `state.taking` lists those that are still being written.
// 2. `state.taken` lists those that are written, and are collecting vouchers.
// 3. `state.snapshot` is the newest one that has enough vouchers.
//
// In the first two places, a snapshot is an `OwnSnapshot`: its description, and the vouchers so far, by signer.

/** The digest that a voucher signs. It covers the snapshot's description, without the vouchers themselves. */
export function digestOfSnapshot({ env }: Verifying, snapshot: Snapshot): Digest {
  const out = new Writer(1024)
  // All releases must compute the same digest, so the format version is fixed.
  out.version = 3
  writeSnapshot({ ...snapshot, vouchers: [] }, out)
  return env.digest(out.written.slice())
}

/** Returns the vouchers that have a valid signature from one of `signers`, at most one per signer. */
export function validVouchers(
  { env, options }: PbftContext,
  { index, digest, vouchers }: Pick<Vouch, 'index' | 'digest' | 'vouchers'>,
  signers: readonly NodeId[],
): Signed[] {
  // An honest peer sends at most one voucher for each replica.
  if (vouchers.length > replicasMax) return []

  const statement = snapshotStatement(options.instance, { index, digest })
  return signers.flatMap((id) => {
    const voucher = vouchers.find(({ signer }) => signer === id)
    return voucher !== undefined && env.verify(id, statement, voucher.signature) ? [voucher] : []
  })
}

/** Signs and sends a voucher for a snapshot that this replica has finished writing. */
export function vouchFor(pbft: PbftContext, own: OwnSnapshot): void {
  const { env, options } = pbft
  const digest = digestOfSnapshot(pbft, own.snapshot)
  const statement = snapshotStatement(options.instance, { index: own.snapshot.id.index, digest })
  own.vouchers[env.self] = { digest, signature: env.sign(statement) }
  sendVoucher(pbft, own)
}

/** Resends our vouchers, which may have been lost, or may have arrived before the peers reached the snapshot. */
export function repeatVouchers(pbft: PbftContext): void {
  for (const own of pbft.state.taken) sendVoucher(pbft, own)
}

/**
 * Sends our voucher to all other nodes that follow the log, and asks for theirs.
 *
 * A snapshot is taken at a checkpoint, which becomes "stable" when a quorum has voted for it. Nothing is sent before
 * then. With our voucher, a lagging peer could install the snapshot, and would never vote for that checkpoint. If too
 * many peers did that, the checkpoint would never become stable.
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
  // The followers include learners.
  for (const id of followersOf(state)) if (id !== env.self) env.sendAhead(id, message)
}

/** Handles a peer's vouchers, and its request for ours. */
export function onVouch(pbft: PbftContext, message: Vouch, from: NodeId): void {
  const { state, env } = pbft
  const { index, digest, asks } = message
  const { snapshot } = state

  // If our snapshot at this index already has enough vouchers, we need no more, and can give the peer all of them.
  const hasEnoughVouchers = snapshot?.id.index === index
  if (asks && hasEnoughVouchers)
    env.sendAhead(from, { type: 'vouch', index, digest, vouchers: snapshot.vouchers, asks: false })
  else collectVouchers(pbft, message)
}

/**
 * Keeps a peer's vouchers for one of our unfinished snapshots. That includes a snapshot that we are still writing,
 * because the peer may have stopped sending them by the time that we finish.
 */
function collectVouchers(pbft: PbftContext, message: Vouch): void {
  const { state } = pbft
  const { index, digest } = message
  const own = [...state.taking, ...state.taken].find((candidate) => candidate.snapshot.id.index === index)
  if (own === undefined) return

  const missingSigners = state.replicas.filter((id) => own.vouchers[id] === undefined)
  for (const { signer, signature } of validVouchers(pbft, message, missingSigners))
    own.vouchers[signer] = { digest, signature }
}

/** Returns the vouchers from current voters that are for the same digest as this replica's own. */
export function matchingVouchers({ state, env }: PbftContext, { vouchers }: OwnSnapshot): Signed[] {
  return state.replicas.flatMap((signer) => {
    const voucher = vouchers[signer]
    const isMatching = voucher !== undefined && voucher.digest === vouchers[env.self]?.digest
    return isMatching ? [{ signer, signature: voucher.signature }] : []
  })
}
