import { isEquivocation, isMadeByProducer, isSound, type TreeEntry } from '../../chain/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch.ts'
import { leaderAt } from './duties.ts'
import { isKnown } from './received-votes.ts'
import type { Validator } from './validator.ts'
import { isSigned, type Vote } from './vote.ts'

// Checks a received block. Its producer is checked on arrival, and its content once its parent is known.
//
// Every signature covers the chain's ID, `state.ledger.chain`, so that it is valid on no other chain.

/** Whether the block is signed by the validator that may produce a block in its slot. */
export function isFromSlotLeader({ state, env, options }: Validator, block: Block): boolean {
  const { chain: chainId } = state.ledger
  return leaderAt(block.slot, chainId, options) === block.producer && isMadeByProducer(chainId, block, env)
}

/** Whether the signatures in the block are valid, and it can still join the chain. The ledger checks balances later. */
export function isValidBlock(node: Validator, block: Block, parent: TreeEntry<Block, Branch>): boolean {
  const { state, options, env } = node
  const { payments, votes, proofs, equivocations } = block
  const { chain: chainId } = state.ledger
  // A vote that the node already knows has been verified before.
  const isAuthentic = (vote: Vote): boolean => isKnown(node, vote) || isSigned(chainId, vote, env)

  return (
    // A block that forks off below the last decided one can never be part of the chain.
    parent.height >= state.decided.length &&
    payments.length <= options.paymentsMax &&
    payments.every((payment) => isSound(payment, env)) &&
    // A proof is a pair of conflicting votes, which costs their validator its stake.
    [...votes, ...proofs.flat()].every(isAuthentic) &&
    // An equivocation is evidence that a producer has signed two blocks for one slot.
    equivocations.every((equivocation) => isEquivocation(chainId, equivocation, env))
  )
}
