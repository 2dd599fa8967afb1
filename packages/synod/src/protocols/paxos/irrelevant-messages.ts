import type { NodeId } from '../../core/index.ts'
import { isLower, isSame, type Accepted, type Ballot, type Message } from './messages.ts'
import type { PaxosState, Votes } from './state.ts'

/**
 * Whether the receiver would ignore this message in its current state and in every later one. The model checker drops
 * such messages, and verifies that they have no effect.
 */
export function isIrrelevant(message: Message, from: NodeId, state: PaxosState): boolean {
  switch (message.type) {
    case 'promise': {
      // The proposer needs promises only until a quorum of them has let it pick the value for its ballot.
      const hasPickedValue = state.attempt?.value !== undefined
      return isOver(message.ballot, state) || hasPickedValue || isPromiseCounted(from, state)
    }
    case 'refused':
      return isOver(message.ballot, state)
    case 'accepted':
      // A learner counts acceptances (votes) until it knows the chosen value. `state.votes` groups them by ballot.
      return state.chosen !== undefined || state.votes.some((votes) => hasVoteAtLeast(message, from, votes))
    case 'chosen':
      return state.chosen !== undefined
    // A request may always have an effect or get a response. A `wish` asks the receiver to propose a value.
    case 'wish':
    case 'prepare':
    case 'accept':
      return false
  }
}

/**
 * Whether the proposer has abandoned this ballot for good. `attempt` is its ballot in progress, and `round` the last
 * round that it began. It retries only with higher rounds.
 */
function isOver(ballot: Ballot, { attempt, round }: PaxosState): boolean {
  if (attempt !== undefined && isSame(ballot, attempt.ballot)) return false
  return ballot.round <= round
}

/** Whether this acceptor's promise has already been counted. */
function isPromiseCounted(from: NodeId, { attempt }: PaxosState): boolean {
  return attempt !== undefined && from in attempt.promises
}

/** Whether the learner already has this acceptor's vote for the same or a higher ballot. */
function hasVoteAtLeast({ ballot }: Accepted, acceptor: NodeId, votes: Votes): boolean {
  return votes.from.includes(acceptor) && !isLower(votes.ballot, ballot)
}
