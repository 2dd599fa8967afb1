import { assert, type NodeId } from '../../core/index.ts'
import { isStableCheckpoint } from './certificates.ts'
import { mayVote } from './configuration.ts'
import type { Checkpoint, Sequence, Signed, StableCheckpoint } from './messages.ts'
import { isInWindow } from './ordering.ts'
import { multicast, record, type PbftContext } from './pbft-context.ts'
import { quorumOf } from './quorums.ts'
import { checkpointStatement, stateDigest } from './statements.ts'

// §4.3, garbage collection. At regular sequence numbers, each replica signs the digest of its state: a checkpoint vote.
// A checkpoint is "stable" once a quorum has signed the same digest. That proves that the requests up to it were
// executed, so their certificates are discarded, and the window of usable sequence numbers moves up.

/** Called by all replicas at the same sequence numbers, immediately after executing them. */
export function voteForCheckpoint(pbft: PbftContext, sequence: Sequence): void {
  const { state, env, options } = pbft
  // `since` is the checkpoint at which the current voters took over. It needs no votes, nor does any before it.
  if (sequence <= state.since.sequence) return

  const digest = stateDigest(env, sequence, state)
  const { stable } = state
  // A replica that is catching up verifies a certificate for each request. Execution is deterministic, so it must reach
  // the same state.
  if (sequence === stable.sequence)
    assert(digest === stable.digest, 'the state digest must match the stable checkpoint')
  if (sequence <= stable.sequence || !mayVote(state, env.self)) return

  const signature = env.sign(checkpointStatement(options.instance, { sequence, digest }))
  const checkpoint = { type: 'checkpoint', sequence, digest, signature } as const
  record(pbft, { type: 'checkpoint', checkpoint })
  multicast(pbft, checkpoint)
}

/** Stores one vote per replica for each checkpoint in the window. A vote for a wrong digest does not affect others. */
export function onCheckpoint(pbft: PbftContext, message: Checkpoint, from: NodeId): void {
  const { state, env, options } = pbft
  const { sequence, digest } = message
  if (!isInWindow(pbft, sequence) || sequence % options.checkpointInterval !== 0) return

  const votes = (state.checkpoints[sequence] ??= {})
  if (votes[from] !== undefined) return

  const isSigned =
    from === env.self || env.verify(from, checkpointStatement(options.instance, message), message.signature)
  if (!isSigned) return
  votes[from] = message

  const matchingVotes = Object.entries(votes).filter(([, vote]) => vote.digest === digest)
  if (matchingVotes.length < quorumOf(state)) return

  const proof = matchingVotes.map(([signer, { signature }]): Signed => ({ signer, signature }))
  stabilize(pbft, { sequence, digest, votes: proof })
}

/** Handles another replica's proof that a checkpoint is stable. */
export function onStabilized(pbft: PbftContext, stable: StableCheckpoint): void {
  const { state, options } = pbft
  const isNewer = stable.sequence > state.stable.sequence && stable.sequence % options.checkpointInterval === 0
  if (isNewer && isStableCheckpoint(pbft, stable)) stabilize(pbft, stable)
}

/** Advances the watermarks. A replica that has not executed this far fetches the missing requests from its peers. */
export function stabilize(pbft: PbftContext, stable: StableCheckpoint): void {
  const { state } = pbft
  const { sequence } = stable
  // There is a local digest to compare with only if our latest vote was for this very checkpoint.
  const localDigest = state.checkpoint?.sequence === sequence ? state.checkpoint.digest : stable.digest
  assert(localDigest === stable.digest, 'the local checkpoint must match the stable checkpoint')

  record(pbft, { type: 'stable', stable })

  for (const voted of Object.keys(state.checkpoints).map(Number)) {
    if (voted <= sequence) delete state.checkpoints[voted]
  }
  state.missing = state.missing.filter((missing) => missing > sequence)
  state.lastOrdered = Math.max(state.lastOrdered, sequence)
}

/** Resends the latest checkpoint vote until that checkpoint is stable, in case the vote was lost. */
export function repeatCheckpointVote(pbft: PbftContext): void {
  const { checkpoint, stable } = pbft.state
  if (checkpoint !== undefined && checkpoint.sequence > stable.sequence) multicast(pbft, checkpoint)
}
