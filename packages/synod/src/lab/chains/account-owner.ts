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
 * Signs the account's next payment, whose sequence number follows those that are pending in this node's pool. Simulated
 * nodes call it for their `give` input. `payer` defaults to the node's own account.
 */
export function paymentOf<Block extends ChainBlock, Derived>(
  { env, chain, nodes }: ChainNode<Block, Derived>,
  signer: Signs,
  { to, amount, blocksToWait = 20 }: Give,
  payer: NodeId = env.self,
): Payment {
  const receiver: NodeId = nodes[to % nodes.length] ?? env.self
  const order = {
    chain: chain.ledger.chain,
    from: payer,
    to: receiver,
    amount,
    sequence: chain.pool.account(payer).sequence + 1,
    expiry: chain.ledger.height + blocksToWait,
  }
  return signPayment(order, signer)
}
