import { present } from '../../core/index.ts'
import { changeRules, extend } from './activation.ts'
import type { Block } from './block.ts'
import type { Durable } from './messages.ts'
import { entryOf, type Node } from './node.ts'
import { rememberProduced } from './producing.ts'
import { forgetIrreversibleChoices, rememberChoice } from './voting.ts'

/** Applies one journal record to a node that has not started yet. */
export function restore(node: Node, record: Durable): void {
  const { state } = node

  switch (record.type) {
    case 'rules':
      changeRules(node, record.safeElectionsFrom)
      break
    case 'block':
      restoreBlock(node, record.block)
      break
    case 'decided':
      state.decided.push(record.id)
      state.irreversible = record.id
      forgetIrreversibleChoices(node)
      break
    case 'produced':
      restoreProduced(node, record.block)
      break
    case 'voted':
      rememberChoice(node, record.choice)
      break
    case 'caught':
      state.equivocations[record.equivocation.producer] = record.equivocation
  }
}

/** Puts a stored block back into the tree. One of our own may be there already, from its `produced` record. */
function restoreBlock(node: Node, block: Block): void {
  const { state, chain } = node
  if (chain.tree.has(block.id)) return

  chain.tree.restore(block, (parent) => present(extend(node, parent, block), 'a stored block is valid'))
  state.open.push(block.id)
  for (const choice of block.choices) rememberChoice(node, choice)
}

/**
 * Restores a block that this node produced. It may have been sent just before a power failure lost its `block` record.
 * The `produced` record is written before the block is validated. If the block is invalid, the node remembers that it
 * has signed for that slot, but does not add it to the tree, just as before the restart.
 */
function restoreProduced(node: Node, block: Block): void {
  rememberProduced(node, block)

  const isValid = extend(node, entryOf(node, block.parent), block) !== undefined
  if (isValid) restoreBlock(node, block)
}
