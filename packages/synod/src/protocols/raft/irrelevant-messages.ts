import type { NodeId } from '../../core/index.ts'
import type { Message } from './messages.ts'
import type { RaftState } from './state.ts'

/**
 * Whether a member would ignore this message, both now and in any later state. The model checker prunes such messages,
 * and verifies this claim. Most long-delayed messages are responses to requests from an earlier term.
 */
export function isIrrelevant(message: Message, from: NodeId, state: RaftState): boolean {
  const { currentTerm, role } = state
  switch (message.type) {
    case 'vote':
      // A granted pre-vote is of use only for a term that this member has not entered yet.
      if (message.preVote) return message.granted && message.term <= currentTerm
      // A member that campaigns again does so in a later term.
      if (message.term !== currentTerm) return message.term < currentTerm
      return role !== 'candidate' || from in state.votes
    case 'appended':
      // Only a candidate in this term can become its leader.
      if (message.term !== currentTerm) return message.term < currentTerm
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
