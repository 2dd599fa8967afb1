import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchAfter } from './branch.ts'
import { noteBlockTime } from './clock.ts'
import type { Durable } from './messages.ts'
import { recordProduced } from './producing.ts'
import { recordVote } from './received-votes.ts'
import type { Validator } from './validator.ts'
import { restoreSigned } from './voting.ts'

/** Applies one journal record to the state. After a restart, this is called for each record in order. */
export function restoreRecord(node: Validator, record: Durable): void {
  const { state } = node
  switch (record.type) {
    case 'block':
      restoreBlock(node, record.block)
      return
    // This node has reported the block as decided.
    case 'decided':
      state.decided.push(record.id)
      return
    // This node has cast a vote.
    case 'signed':
      restoreSigned(node, record.vote)
      return
    // This node has produced a block in this time slot, and must not produce another.
    case 'produced':
      recordProduced(node, record.slot)
      return
    // The operator has supplied a checkpoint, a block that this node treats as final.
    case 'trusted':
      state.finalized = record.checkpoint
      return
    // This node has found evidence that a producer signed two blocks for one slot.
    case 'caught':
      state.equivocations[record.equivocation.producer] = record.equivocation
  }
}

function restoreBlock(node: Validator, block: Block): void {
  const { state, chain, options } = node
  // The journal can have a block twice: if the ledger rejects its payments, the node may forget the block, and store
  // it again when it arrives a second time.
  if (chain.tree.has(block.id)) return

  // The signatures were verified before the block was stored. So this only computes the state of the branch after the
  // block, from the state after its parent.
  chain.tree.restore(block, (parent) => present(branchAfter(parent, block, options), 'a stored block is valid'))
  // `open` lists the blocks that are not final yet. If this one turns out to be final, it is taken out at startup.
  state.open.push(block.id)
  // The block also shows that its producer believed its slot to have begun.
  noteBlockTime(node, block)
  for (const included of block.votes) recordVote(node, included)
}
