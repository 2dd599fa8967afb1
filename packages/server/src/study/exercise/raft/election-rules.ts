import { majority, type NodeId } from 'synod/internal/core'
import type { Rule } from '../exercise.ts'
import type { Message, State } from './contract.ts'

// The rules of the Raft paper about terms and votes, against which `synod exercise raft` checks a student's solution.
//
// A step is one call of a `handler` at one node, whose name is `id`. It has the node's state `before` and `after` the
// call, the message that the node `received` and its sender (`from`), and the messages that the node `sent`.
//
// After every step, each rule's `check` returns a description of the mistake, or undefined if the rule was kept. The
// student also sees the rule's `text`, and its `source` in the paper.

type RaftRule = Rule<State, Message>

const newerTerm: RaftRule = {
  source: 'Figure 2, All Servers; §5.1',
  text: 'A node that sees a higher term, in a request or a reply, adopts it and becomes a follower. Its term never decreases.',
  check({ id, received, before, after }) {
    if (after.currentTerm < before.currentTerm)
      return `${id} went back from term ${before.currentTerm} to term ${after.currentTerm}.`

    if (received === undefined || received.term <= before.currentTerm) return undefined
    if (after.currentTerm === received.term && after.role === 'follower') return undefined
    return `${id} received ${received.type} with the higher term ${received.term}, but is a ${after.role} in term ${after.currentTerm} afterwards.`
  },
}

const olderTerm: RaftRule = {
  source: 'Figure 2, step 1 of both receivers; §5.1',
  text: 'A node rejects a request from an earlier term. Every message carries its sender’s currentTerm, so that an outdated node finds out.',
  check({ id, from, received, before, after, sent }) {
    for (const { message } of sent) {
      if (message.term !== after.currentTerm)
        return `${id} sent ${message.type} with term ${message.term}, but its currentTerm is ${after.currentTerm}.`

      const isAccepting =
        (message.type === 'RequestVoteReply' && message.voteGranted) ||
        (message.type === 'AppendEntriesReply' && message.success)
      if (isAccepting && received !== undefined && received.term < before.currentTerm)
        return `${id} is in term ${before.currentTerm}, but accepted ${from}’s ${received.type} from term ${received.term}.`
    }
    return undefined
  },
}

const oneVote: RaftRule = {
  source: 'Figure 2, RequestVote step 2; §5.2',
  text: 'A node has one vote per term, and a candidate uses it for itself. votedFor is cleared when the term increases, and at no other time.',
  check({ id, received, from, before, after, sent }) {
    const { currentTerm: term, votedFor } = after
    const isSameTerm = term === before.currentTerm
    const hasChangedVote = isSameTerm && before.votedFor !== null && votedFor !== before.votedFor
    if (hasChangedVote)
      return `${id} had voted for ${before.votedFor} in term ${term}, and changed votedFor to ${votedFor} in the same term.`

    if (after.role === 'candidate' && votedFor !== id) return `${id} is a candidate, but its votedFor is ${votedFor}.`

    // If a vote request has raised the node's term, the only vote that it can have in the new term is for the sender.
    const hasKeptOldVote = !isSameTerm && received?.type === 'RequestVote' && votedFor !== null && votedFor !== from
    if (hasKeptOldVote)
      return `${id} entered term ${term}, but kept its vote for ${votedFor} from term ${before.currentTerm}.`

    const grant = sent.find(({ message }) => message.type === 'RequestVoteReply' && message.voteGranted)
    if (grant === undefined || grant.to === votedFor) return undefined
    return `${id} granted its vote to ${grant.to} in term ${term}, but its votedFor is ${votedFor}.`
  },
}

const majorityOfVotes: RaftRule = {
  source: 'Figure 2, Candidates; §5.2',
  text: 'A candidate needs votes from a majority of different nodes, all granted in its current term. Replies can arrive late, or twice.',
  check({ id, nodes, from, received, before, after, inbox, handler }) {
    if (after.role !== 'leader') return undefined
    if (handler === 'start') return `${id} is a leader right after it started. Every node starts as a follower.`

    const term = after.currentTerm
    const wasAlreadyLeader = before.role === 'leader' && before.currentTerm === term
    if (wasAlreadyLeader) return undefined

    // The node has won in this step. Count its votes again from `inbox`: all that it has received since it started.
    const votes = inbox
      .filter(({ message }) => message.type === 'RequestVoteReply' && message.voteGranted && message.term === term)
      .map((vote) => vote.from)
    const voters = new Set<NodeId>([id, ...votes])
    if (voters.size >= majority(nodes.length)) return undefined

    // Name the likely cause, if the messages show it.
    const text = `${id} became leader of term ${term} with ${voters.size} of ${nodes.length} votes (${[...voters].join(', ')}).`
    if (received !== undefined && received.term < term)
      return `${text} It counted ${from}’s vote from term ${received.term}.`
    const hasDuplicate = new Set(votes).size < votes.length
    return hasDuplicate ? `${text} One of these votes arrived twice.` : text
  },
}

const onlyLeadersAppend: RaftRule = {
  source: 'Figure 2, Candidates and Leaders; §5.2',
  text: 'Only a leader sends AppendEntries. A candidate that receives one for its own term has lost the election, and becomes a follower.',
  check({ id, from, received, after, sent }) {
    if (after.role !== 'leader' && sent.some(({ message }) => message.type === 'AppendEntries'))
      return `${id} sent AppendEntries as a ${after.role}.`

    if (after.role === 'candidate' && received?.type === 'AppendEntries' && received.term === after.currentTerm)
      return `${id} heard from ${from}, the leader of term ${received.term}, but is still a candidate.`
    return undefined
  },
}

/** The rules of the first stage, in which the logs are still empty. */
export const electionRules: readonly RaftRule[] = [newerTerm, olderTerm, oneVote, majorityOfVotes, onlyLeadersAppend]
