import { present } from '../../core/index.ts'
import { changeRules, extendBranch, slotsInForce } from './activation.ts'
import type { Block } from './block.ts'
import type { Durable } from './messages.ts'
import { entryOf, type Node } from './node.ts'
import { rememberProduced } from './producing.ts'
import { forgetIrreversibleChoices, rememberChoice } from './voting.ts'

// In delegated proof of stake, stakeholders elect the producers, which take turns to sign one block per time slot. A
// stakeholder's signed vote is called a _choice_. A node keeps the blocks of all competing branches in a tree.

/** Applies one journal record to a node that has not started yet. */
export function restore(node: Node, record: Durable): void {
  const { state } = node

  switch (record.type) {
    // The chain switches from the election rules of earlier releases to the current ("safe") ones at this slot.
    case 'rules':
      changeRules(node, { ...slotsInForce(node), safeElectionsFrom: record.safeElectionsFrom })
      break
    case 'readyRules':
      changeRules(node, record)
      break
    case 'block':
      restoreBlock(node, record.block)
      break
    // This block has become irreversible, so the votes in it need no longer be kept for a later block.
    case 'decided':
      state.decided.push(record.id)
      state.irreversible = record.id
      forgetIrreversibleChoices(node)
      break
    case 'produced':
      restoreProduced(node, record.block)
      break
    // This node has cast a vote.
    case 'voted':
      rememberChoice(node, record.choice)
      break
    // This node has found evidence that a producer signed two blocks for one slot.
    case 'caught':
      state.equivocations[record.equivocation.producer] = record.equivocation
  }
}

/** Puts a stored block back into the tree. One of our own may be there already, from its `produced` record. */
function restoreBlock(node: Node, block: Block): void {
  const { state, chain } = node
  if (chain.tree.has(block.id)) return

  // The tree stores each block with the state of its branch. `extendBranch` computes that state from the parent's, and
  // returns undefined for an invalid block.
  chain.tree.restore(block, (parent) => present(extendBranch(node, parent, block), 'a stored block is valid'))
  // `open` lists the restored blocks, from which the node chooses its head when it starts.
  state.open.push(block.id)
  for (const choice of block.choices) rememberChoice(node, choice)
}

/**
 * Restores a block that this node produced. Such a block has two records: `produced` when it is signed, and `block`
 * when it joins the tree. A power failure can lose the second one after the block was sent, so the first one restores
 * the block too.
 *
 * The `produced` record is written before the block is validated. If the block is invalid, the node remembers that it
 * has signed for that slot, but does not add it to the tree, just as before the restart.
 */
function restoreProduced(node: Node, block: Block): void {
  rememberProduced(node, block)

  const isValid = extendBranch(node, entryOf(node, block.parent), block) !== undefined
  if (isValid) restoreBlock(node, block)
}
