import type { ChainNode } from './chain-node.ts'
import type { ChainBlock } from './chain.ts'

// A new payment is broadcast once, and that broadcast may be lost. So a node sends its pending payments again when
// blocks stop taking them from its pool.

/** The maximum number of payments that one call of `resendPayments` sends. */
const resentMax = 100

/**
 * Sends the oldest pending payments again if the pool has not advanced since the previous call, because the producers
 * may never have received them. A protocol calls this on its periodic timer.
 *
 * Each call sends to one peer, in rotation, and that peer relays the payments that are new to it. They are sent in the
 * pool's order, in which each one is valid after those before it.
 */
export function resendPayments<Block extends ChainBlock, Derived>(node: ChainNode<Block, Derived>): void {
  const { state, env, nodes } = node
  const [oldest] = state.pool.payments
  // `state.resending` is what the previous call has noted.
  const previousOldest = state.resending?.oldest
  const timesResent = state.resending?.rounds ?? 0

  // A payment is identified by its payer and its sequence number.
  const isStuck =
    oldest !== undefined && oldest.from === previousOldest?.from && oldest.sequence === previousOldest.sequence
  state.resending = { oldest, rounds: isStuck ? timesResent + 1 : timesResent }
  if (!isStuck) return

  const peers = nodes.filter((id) => id !== env.self)
  const peer = peers[timesResent % peers.length]
  if (peer === undefined) return
  for (const payment of state.pool.payments.slice(0, resentMax)) env.sendAhead(peer, { type: 'pay', payment })
}
