import type { NodeId } from '../../core/index.ts'
import type { Message } from './messages.ts'
import type { ChandraTouegState } from './state.ts'

/**
 * Whether the receiver would ignore this message in its current state and in every later one. The model checker drops
 * such messages, and verifies that they have no effect.
 */
export function isIrrelevant(message: Message, _from: NodeId, state: ChandraTouegState): boolean {
  switch (message.type) {
    case 'detector':
      return false
    case 'decision':
      return state.decided !== undefined
    case 'broadcast': {
      // A node relays and delivers each broadcast only once.
      const { origin, sequence } = message.message
      return state.broadcast.delivered.includes(`${origin}:${sequence}`)
    }
    case 'estimate':
    case 'proposal':
    case 'ack':
    case 'nack':
    case 'round':
      // A message is obsolete after its round or after the decision. The exception is a retransmission (`again`), which
      // always gets a response.
      return !message.again && (state.decided !== undefined || message.round < state.round)
  }
}
