import type { NodeId } from '../../core/index.ts'
import { configurationOf } from './configuration.ts'
import type { CommitCertificate, PreparedCertificate, Signed, StableCheckpoint, ViewChange } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { checkpointStatement, isPhaseSignedBy, isViewChangeSigned } from './statements.ts'

// Certificates are proofs that any replica can verify, regardless of who sent them. Each must have exactly the required
// number of signatures.
//
// `state.replicas` lists the voters of the current configuration, which is the period since the voters last changed.
// Each configuration has its own range of view numbers. "§4.2" cites the PBFT paper.

/** Whether there are exactly `count` valid signatures, all from different replicas. */
function areSignedBy(
  { state }: PbftContext,
  signatures: readonly Signed[],
  count: number,
  isSigned: (signed: Signed) => boolean,
): boolean {
  const signers = new Set<NodeId>(signatures.map(({ signer }) => signer))
  return (
    signatures.length === count &&
    signers.size === count &&
    signatures.every((signed) => state.replicas.includes(signed.signer) && isSigned(signed))
  )
}

/**
 * Checks for the primary's pre-prepare and quorum − 1 prepares from the same view. The primary sends no prepare (§4.2).
 */
export function isPreparedCertificate(pbft: PbftContext, certificate: PreparedCertificate): boolean {
  const { state } = pbft
  const primary = primaryOf(state, certificate.view)
  return (
    configurationOf(certificate.view) === state.configuration &&
    isPhaseSignedBy(pbft, 'prePrepare', certificate, primary, certificate.prePrepare) &&
    areSignedBy(
      pbft,
      certificate.prepares,
      quorumOf(state) - 1,
      ({ signer, signature }) => signer !== primary && isPhaseSignedBy(pbft, 'prepare', certificate, signer, signature),
    )
  )
}

/** Checks for the commits of a quorum, all from the same view of the current configuration. */
export function isCommitCertificate(pbft: PbftContext, certificate: CommitCertificate): boolean {
  if (configurationOf(certificate.view) !== pbft.state.configuration) return false

  return areSignedBy(pbft, certificate.commits, quorumOf(pbft.state), ({ signer, signature }) =>
    isPhaseSignedBy(pbft, 'commit', certificate, signer, signature),
  )
}

/** Checks for the checkpoint votes of a quorum. */
export function isStableCheckpoint(pbft: PbftContext, { sequence, digest, votes }: StableCheckpoint): boolean {
  const { state, env, options } = pbft

  // The checkpoint at which the configuration began needs no votes, because this replica has reached it itself.
  if (sequence === state.since.sequence) return digest === state.since.digest && votes.length === 0

  const statement = checkpointStatement(options.instance, { sequence, digest })
  return areSignedBy(pbft, votes, quorumOf(state), ({ signer, signature }) => env.verify(signer, statement, signature))
}

/**
 * Checks a view-change message: its signature, its stable checkpoint, and the certificate of every request that it
 * claims was prepared in an earlier view (§4.4).
 */
export function isViewChange(pbft: PbftContext, message: ViewChange): boolean {
  const { signer, view, stable, prepared } = message

  // The certificates must be in ascending order, within the sender's window, and from earlier views.
  let last = stable.sequence
  const highWaterMark = stable.sequence + pbft.options.window
  for (const { sequence, view: preparedIn } of prepared) {
    if (sequence <= last || sequence > highWaterMark || preparedIn >= view) return false
    last = sequence
  }

  return (
    pbft.state.replicas.includes(signer) &&
    isViewChangeSigned(pbft, message) &&
    isStableCheckpoint(pbft, stable) &&
    prepared.every((certificate) => isPreparedCertificate(pbft, certificate))
  )
}
