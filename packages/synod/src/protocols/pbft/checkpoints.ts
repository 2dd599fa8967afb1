import { assert, type NodeId } from '../../core/index.ts'
import { isStableCheckpoint } from './certificates.ts'
import { mayVote } from './configuration.ts'
import type { Checkpoint, Sequence, Signed, StableCheckpoint } from './messages.ts'
import { isInWindow } from './ordering.ts'
import { multicast, record, type PbftContext } from './pbft-context.ts'
import { quorumOf } from './quorums.ts'
import { decidedOf } from './state.ts'
import { checkpointStatement, stateDigest } from './statements.ts'

// Checkpoints let a replica discard old certificates (§4.3 of the PBFT paper). After every `checkpointInterval`
// requests, each replica signs the digest of its state and sends this vote to all replicas. Once a quorum has signed
// the same digest, the checkpoint is "stable": the requests up to it are proved to be executed.
//
// A replica works only on a "window" of sequence numbers, which begins after its latest stable checkpoint
// (`state.stable`). Each new stable checkpoint moves the window up.

/** Votes for the checkpoint at `sequence`, which this replica has just executed. */
export function voteForCheckpoint(pbft: PbftContext, sequence: Sequence): void {
  const { state, env, options } = pbft
  // `since` is the checkpoint at which the current voters took over. It needs no votes, nor does any before it.
  if (sequence <= state.since.sequence) return

  const digest = stateDigest(env, sequence, state)
  const { stable } = state

  // A replica that is catching up may know the stable checkpoint before it gets there. Execution is deterministic, so
  // it must arrive at the state that the quorum signed.
  if (sequence === stable.sequence)
    assert(digest === stable.digest, 'the state digest must match the stable checkpoint')

  const isAlreadyStable = sequence <= stable.sequence
  // A learner has no vote, and neither has a replica that is recovering from a loss of data.
  if (isAlreadyStable || !mayVote(state, env.self)) return

  const signature = env.sign(checkpointStatement(options.instance, { sequence, digest }))
  const checkpoint = { type: 'checkpoint', sequence, digest, signature } as const
  // `record` stores the vote in the state and in the journal. Once it is on disk, `multicast` sends it to all replicas,
  // including this one. So our own vote is counted by `onCheckpoint`, like any other.
  record(pbft, { type: 'checkpoint', checkpoint })
  multicast(pbft, checkpoint)
}

/**
 * Called at startup. A crash may have come between the record of a decision and that of the vote for its checkpoint.
 * The replica does not execute that decision again, and without its vote the checkpoint might never become stable.
 */
export function castLostCheckpointVote(pbft: PbftContext): void {
  const { state, options } = pbft
  const decided = decidedOf(state)
  const isOpenCheckpoint = decided % options.checkpointInterval === 0 && decided > state.stable.sequence
  if (isOpenCheckpoint && state.checkpoint?.sequence !== decided) voteForCheckpoint(pbft, decided)
}

/** Stores a replica's first valid vote for a checkpoint, and makes the checkpoint stable once a quorum agrees. */
export function onCheckpoint(pbft: PbftContext, message: Checkpoint, from: NodeId): void {
  const { state, env, options } = pbft
  const { sequence, digest } = message
  if (!isInWindow(pbft, sequence) || sequence % options.checkpointInterval !== 0) return

  // `state.checkpoints` collects the votes of all replicas, by sequence number.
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

/**
 * Makes this the latest stable checkpoint, and forgets what it makes obsolete. The replica need not have executed this
 * far: it will fetch the missing decisions from its peers.
 */
export function stabilize(pbft: PbftContext, stable: StableCheckpoint): void {
  const { state } = pbft
  const { sequence } = stable

  // `state.checkpoint` is our own latest vote. If it was for this checkpoint, the quorum must agree with it.
  const ownVote = state.checkpoint
  if (ownVote?.sequence === sequence)
    assert(ownVote.digest === stable.digest, 'the local checkpoint must match the stable checkpoint')

  // This sets `state.stable`, which moves the window.
  record(pbft, { type: 'stable', stable })

  for (const votedSequence of Object.keys(state.checkpoints).map(Number)) {
    if (votedSequence <= sequence) delete state.checkpoints[votedSequence]
  }

  // `missing` lists the sequence numbers whose requests we are fetching one by one. Stop for those below the window.
  state.missing = state.missing.filter((missing) => missing > sequence)
  // The next sequence number that the primary assigns, `lastOrdered` + 1, must not be below the window either.
  state.lastOrdered = Math.max(state.lastOrdered, sequence)
}

/** Resends the latest checkpoint vote until that checkpoint is stable, in case the vote was lost. */
export function repeatCheckpointVote(pbft: PbftContext): void {
  const { checkpoint, stable } = pbft.state
  if (checkpoint !== undefined && checkpoint.sequence > stable.sequence) multicast(pbft, checkpoint)
}
