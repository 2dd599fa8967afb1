import { signPayment, type ChainBlock, type ChainNode, type Payment } from '../../chain/index.ts'
import type { NodeId, Signs } from '../../core/index.ts'

/** A request to pay from a simulated account. */
export interface Give {
  /** The position of the receiver among the nodes. A larger number wraps around. */
  readonly to: number
  readonly amount: number
  /** The number of blocks after which the payment expires. Default: 20. */
  readonly blocksToWait?: number
}

/**
 * Turns a simulated client's request into a signed payment. `payer` defaults to the node's own account.
 *
 * The payments of an account are numbered. This one gets the next number after those that are in the node's chain or
 * still pending in its pool.
 */
export function paymentOf<Block extends ChainBlock, Derived>(
  { env, chain, nodes }: ChainNode<Block, Derived>,
  signer: Signs,
  { to, amount, blocksToWait = 20 }: Give,
  payer: NodeId = env.self,
): Payment {
  const receiver: NodeId = nodes[to % nodes.length] ?? env.self
  const unsigned = {
    // The chain's ID, which makes the payment invalid on any other chain.
    chain: chain.ledger.chain,
    from: payer,
    to: receiver,
    amount,
    sequence: chain.pool.account(payer).sequence + 1,
    expiry: chain.ledger.height + blocksToWait,
  }
  return signPayment(unsigned, signer)
}
