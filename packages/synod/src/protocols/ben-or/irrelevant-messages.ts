import type { NodeId } from '../../core/index.ts'
import type { Message } from './messages.ts'
import { hasStopped, type BenOrState } from './state.ts'

/**
 * Whether the receiver would ignore this message in its current state and in every later one. The model checker drops
 * such messages, and verifies that they have no effect. `state` is the receiver's. A node `hasStopped` once it has
 * decided and casts no more votes.
 */
export function isIrrelevant(message: Message, from: NodeId, state: BenOrState): boolean {
  switch (message.type) {
    // These are the three types of votes in a round.
    case 'report':
    case 'proposal':
    case 'confirmation': {
      if (hasStopped(state) || message.round < state.round) return true

      // Only a sender's first vote of each type counts in a round. `state.heard` has the votes received so far.
      const heard = state.heard.find(({ round }) => round === message.round)
      return heard !== undefined && from in heard[message.type]
    }
    // The sender announces its decision. `state.deciders` has the announcements received so far, by sender.
    case 'decided':
      return hasStopped(state) || from in state.deciders
    // This message asks for votes to be repeated, so it may always trigger a response.
    case 'missing':
      return false
  }
}
