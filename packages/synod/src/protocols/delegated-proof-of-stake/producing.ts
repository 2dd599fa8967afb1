import { compareLocks, confirmableFrom, ownSigner, type Lock } from '../../chain/index.ts'
import { extend } from './activation.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import { producerOf } from './branch.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import type { DelegatedProofOfStakeState } from './state.ts'
import { choicesForNextBlock } from './voting.ts'

// A producer's block also serves as its vote: it confirms the blocks from the height `confirmsFrom` on. A block with
// confirmations from over two thirds of the producers is "proposed". Two rules keep finality safe. A producer never
// confirms a height twice, and never builds on a branch below its "lock", the highest proposed block that its own
// blocks have shown.

/** A producer confirms only the blocks of this many rounds. In a round, each producer has one turn. */
const roundsConfirmed = 8

/** Produces the slot's block if it is this node's turn, unless it has already done so. */
export function produce(node: Node, slot: number): void {
  const { state, env, options, chain } = node
  const parent = entryOf(node, chain.head)

  const isOwnTurn = slot > parent.block.slot && producerOf(slot, parent) === env.self
  if (!isOwnTurn || hasSigned(state, slot)) return

  // The head is below our lock, so we must not build on it. The fork choice has not seen our last block, which is still
  // waiting for the disk or arrived after the clock was set back. Publish that block again instead.
  if (compareLocks(parent, lockOf(state)) < 0) {
    publish(node, state.produced.block)
    return
  }

  const content = {
    parent: chain.head,
    producer: env.self,
    slot,
    confirmsFrom: firstHeightToConfirm(node, parent, slot),
    payments: state.pool.payments.slice(0, options.paymentsMax),
    choices: choicesForNextBlock(node),
    equivocations: Object.values(state.equivocations).filter(({ producer }) => !parent.barred.includes(producer)),
  }
  const block = delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, ownSigner(env))

  rememberProduced(node, block)
  env.persist({ type: 'produced', block })
  publish(node, block)
}

function hasSigned({ produced, producedSlots }: DelegatedProofOfStakeState, slot: number): boolean {
  // `producedSlots` is optional, because a program may have built this state before the field existed.
  return producedSlots === undefined ? slot <= produced.block.slot : slot in producedSlots
}

/** The node's lock. Its fields may be missing from a state that a program built before they existed. */
function lockOf({ lockedTerm = 0, locked = 0 }: Partial<DelegatedProofOfStakeState>): Lock {
  return { term: lockedTerm, proposed: locked }
}

/** The lowest height that our block for this slot confirms: above all that we have signed, and not too far back. */
function firstHeightToConfirm(node: Node, parent: Entry, slot: number): number {
  const { state, env, chain } = node

  // The branch may contain a block with our signature that the journal lacks, for example after a disk was replaced.
  const highestSigned = Math.max(state.produced.height, parent.last[env.self]?.height ?? 0)
  const lowestAllowed = confirmableFrom(highestSigned)

  // If the blocks seem old, our clock may be far ahead, and the others will ignore this block until its slot comes.
  // Completing a quorum would lock us to it, and a chain that needs our confirmations would halt for that long.
  const oldestSlot = slot - roundsConfirmed * parent.schedule.length
  for (const { block, height } of chain.tree.ancestry(parent.block.id)) {
    if (height < lowestAllowed) break
    if (block.slot < oldestSlot) return height + 1
  }
  return lowestAllowed
}

/** Records what this node has promised by signing the block. Its parent must be in the tree. */
export function rememberProduced(node: Node, block: Block): void {
  const { state } = node
  const parent = entryOf(node, block.parent)

  state.produced = { block, height: Math.max(state.produced.height, parent.height + 1) }
  state.producedSlots ??= {}
  state.producedSlots[block.slot] = true

  // Raise the lock to that of the new block, unless the block is invalid or its lock is lower.
  const branch = extend(node, parent, block)
  if (branch === undefined || compareLocks(branch, lockOf(state)) < 0) return
  state.lockedTerm = branch.term ?? 0
  state.locked = branch.proposed
}

/** Sends the block to this node itself, so that it is broadcast only after its record is durable. */
function publish({ env }: Node, block: Block): void {
  env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
}
