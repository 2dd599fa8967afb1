import type { NodeId } from '../../core/index.ts'
import type { Message } from './messages.ts'
import type { RaftState } from './state.ts'

/**
 * Whether a member would ignore this message, both now and in any later state. The model checker drops such messages
 * from the network, so that it has fewer states to explore. It also verifies that they really have no effect.
 */
export function isIrrelevant(message: Message, from: NodeId, state: RaftState): boolean {
  const { currentTerm, role } = state
  switch (message.type) {
    case 'vote':
      // A granted pre-vote is of use only for a term that this member has not entered yet. A refused one may count in
      // any later pre-vote, so it is never irrelevant.
      if (message.preVote) return message.granted && message.term <= currentTerm
      // A response from an earlier term is ignored, while a later term makes the member adopt it.
      if (message.term !== currentTerm) return message.term < currentTerm
      // Only a candidate counts votes, and each voter once. A member that campaigns again does so in a later term.
      return role !== 'candidate' || from in state.votes
    case 'appended':
      if (message.term !== currentTerm) return message.term < currentTerm
      // Only the leader uses this response to an append, and only a candidate can still become this term's leader.
      return role !== 'leader' && role !== 'candidate'
    case 'timeoutNow':
      return message.term < currentTerm
    // These may matter at any time. Even a request from an earlier term gets a response, with the current term.
    case 'requestVote':
    case 'appendEntries':
    case 'installSnapshot':
    case 'askTerm':
    case 'tellTerm':
      return false
  }
}
