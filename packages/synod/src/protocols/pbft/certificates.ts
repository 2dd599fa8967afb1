import type { NodeId } from '../../core/index.ts'
import { configurationOf } from './configuration.ts'
import type { CommitCertificate, PreparedCertificate, Signed, StableCheckpoint, ViewChange } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { checkpointStatement, isPhaseSignedBy, isViewChangeSigned } from './statements.ts'

// Checks PBFT's certificates. A certificate is a set of signed votes, so any replica can verify it, whoever sent it.
//
// Only the signatures of the current voters, `state.replicas`, count. A "configuration" is a numbered period with one
// set of voters, and every view belongs to exactly one configuration. "§4.2" cites the PBFT paper.

/** Whether there are exactly `count` signatures, each from a different voter and each accepted by `isSigned`. */
function hasExactSignatures(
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
    hasExactSignatures(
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

  return hasExactSignatures(pbft, certificate.commits, quorumOf(pbft.state), ({ signer, signature }) =>
    isPhaseSignedBy(pbft, 'commit', certificate, signer, signature),
  )
}

/** Checks for the checkpoint votes of a quorum. */
export function isStableCheckpoint(pbft: PbftContext, { sequence, digest, votes }: StableCheckpoint): boolean {
  const { state, env, options } = pbft

  // `state.since` is the checkpoint at which the current configuration began. This replica has reached that checkpoint
  // itself and knows its digest. So this one checkpoint is given without votes, and only its digest is compared.
  if (sequence === state.since.sequence) return digest === state.since.digest && votes.length === 0

  const statement = checkpointStatement(options.instance, { sequence, digest })
  return hasExactSignatures(pbft, votes, quorumOf(state), ({ signer, signature }) =>
    env.verify(signer, statement, signature),
  )
}

/**
 * Checks a view-change message: its signature, its stable checkpoint, and the certificate of every request that it
 * claims was prepared in an earlier view (§4.4).
 */
export function isViewChange(pbft: PbftContext, message: ViewChange): boolean {
  const { signer, stable, prepared } = message
  if (!areCertificatesInRange(message, pbft.options.window)) return false

  return (
    pbft.state.replicas.includes(signer) &&
    isViewChangeSigned(pbft, message) &&
    isStableCheckpoint(pbft, stable) &&
    prepared.every((certificate) => isPreparedCertificate(pbft, certificate))
  )
}

/**
 * Whether the prepared certificates in a view-change message could come from an honest replica. Each must be from an
 * earlier view. Their sequence numbers must ascend, and lie at most `window` above the sender's stable checkpoint.
 */
function areCertificatesInRange({ view, stable, prepared }: ViewChange, window: number): boolean {
  const highestAllowed = stable.sequence + window
  let previous = stable.sequence

  for (const certificate of prepared) {
    if (certificate.sequence <= previous || certificate.sequence > highestAllowed) return false
    if (certificate.view >= view) return false
    previous = certificate.sequence
  }
  return true
}
