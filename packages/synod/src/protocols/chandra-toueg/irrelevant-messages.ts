import type { NodeId } from '../../core/index.ts'
import type { Message } from './messages.ts'
import type { ChandraTouegState } from './state.ts'

/**
 * Whether the receiver would ignore this message in its current state and in every later one. That applies to messages
 * for a past round or after the decision, unless they request a response, and to broadcasts that it has already
 * relayed. The model checker drops such messages, and verifies that they have no effect.
 */
export function isIrrelevant(message: Message, _from: NodeId, state: ChandraTouegState): boolean {
  switch (message.type) {
    case 'detector':
      return false
    case 'decision':
      return state.decided !== undefined
    case 'broadcast':
      return state.broadcast.delivered.includes(`${message.message.origin}:${message.message.sequence}`)
    case 'estimate':
    case 'proposal':
    case 'ack':
    case 'nack':
    case 'round':
      // `again` marks a retransmission, which always gets a response.
      return !message.again && (state.decided !== undefined || message.round < state.round)
  }
}
