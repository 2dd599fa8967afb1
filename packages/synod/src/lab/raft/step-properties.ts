import type { SituationNode, StepProperty } from '../../explorer/index.ts'
import { raftInvariants, type RaftState } from '../../protocols/raft/index.ts'
import { betweenTwo } from '../model-checking/properties.ts'
import { membershipAt } from './quorum-properties.ts'

// The properties that `synod explore raft` checks at each step. Most are the simulator's invariants (`raftInvariants`),
// which watch a whole run. A search has no single run, so `betweenTwo` instead shows an invariant one server before and
// after a step. An invariant that must remember more than that is restated here as a function, which returns a
// description of the violation, or undefined if there is none.

/** The invariants that compare the states of one server before and after an event. */
const stepInvariants: ReadonlySet<string> = new Set([
  'leader append-only',
  'monotonicity',
  'one vote a term',
  'only voters campaign',
  'a removed leader goes',
  'one membership change at a time',
  'memberships change step by step',
  'memberships of the log',
  'a leader follows its members',
])

/** The properties that compare a server before and after an event. */
export const raftSteps: readonly StepProperty<RaftState>[] = [
  ...raftInvariants.filter(({ name }) => stepInvariants.has(name)).map(betweenTwo<RaftState>),
  { name: 'a vote is kept in its term', broken: lostVote },
  { name: 'membership of a snapshot', broken: wrongSnapshotMembership },
]

/** A vote is never erased within its term (Figure 2), not even in memory. */
function lostVote(before: SituationNode<RaftState>, after: SituationNode<RaftState>): string | undefined {
  const { currentTerm, votedFor } = before.state
  const now = after.state
  // If the server was down, this step is its restart, which may lose a vote that was not durable yet.
  if (!before.up) return undefined
  if (votedFor === undefined) return undefined
  if (now.currentTerm !== currentTerm || now.votedFor === votedFor) return undefined

  return `${after.id} voted for ${votedFor} in term ${currentTerm}, and now for ${now.votedFor ?? 'nobody'}`
}

/** A snapshot has the membership that the log has at its index, and not a later one. */
function wrongSnapshotMembership(
  { state: before }: SituationNode<RaftState>,
  { id, state }: SituationNode<RaftState>,
): string | undefined {
  const { snapshot } = state
  if (snapshot === undefined || snapshot.index === before.snapshot?.index) return undefined
  // A snapshot beyond the server's commit index has come from the leader, so this server's log cannot confirm it.
  if (snapshot.index > before.commitIndex) return undefined

  const expected = membershipAt(before, snapshot.index)
  if (JSON.stringify(expected) === JSON.stringify(snapshot.membership)) return undefined
  return `${id} has a snapshot at ${snapshot.index} with the voters ${snapshot.membership.voters.join(', ')}, which are not in force there`
}
