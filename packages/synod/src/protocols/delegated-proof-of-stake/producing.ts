import { compareLocks, confirmableFrom, ownSigner, type Lock } from '../../chain/index.ts'
import { extendBranch } from './activation.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import { producerOf } from './branch.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import { readinessForNextBlock } from './nominees.ts'
import type { DelegatedProofOfStakeState } from './state.ts'
import { choicesForNextBlock } from './voting.ts'

// Time is divided into slots, and the elected producers take turns to produce a block in each. A block also serves as
// its producer's vote: it confirms the blocks of its branch from the height `confirmsFrom` on. A block with
// confirmations from over two thirds of the producers is "proposed", which is the first stage of finality.
//
// Two rules keep finality safe:
//
// 1. A producer never confirms a height twice, even on different branches.
// 2. A producer never builds on a branch that is proposed less far than one that it has built on before. The proposed
//    height that it must keep to is its "lock".
//
// For example, a producer signs block 12 of a branch that is then proposed up to height 9. By rule 2, it may switch to
// a branch that is proposed up to 9, but not to one that is proposed up to 8. By rule 1, if its first block there has
// the height 11, that block confirms nothing. `state.produced` then holds block 11, but its `height` stays 12.
//
// Locks are compared by their `term` first, and only then by height. The term rises when new producers take over.

/** A producer confirms only the blocks of this many rounds. In a round, each producer has one turn. */
const roundsConfirmed = 8

/** Produces the slot's block if it is this node's turn, unless it has already done so. */
export function produce(node: Node, slot: number): void {
  const { state, env, options, chain } = node
  // An entry is a block together with the state of its branch, such as the producers and how far it is proposed.
  const parent = entryOf(node, chain.head)

  const isOwnTurn = slot > parent.block.slot && producerOf(slot, parent) === env.self
  if (!isOwnTurn || hasSigned(state, slot)) return

  // If the head's branch is proposed less far than our lock, rule 2 forbids building on it. That happens when our own
  // last block, which set the lock, is not in our tree: it is still waiting for the disk, or was dropped as too early
  // after the clock was set back. Publish that block again instead.
  if (compareLocks(parent, lockOf(state)) < 0) {
    publish(node, state.produced.block)
    return
  }

  const readiness = readinessForNextBlock(node, parent, slot)
  const content = {
    parent: chain.head,
    producer: env.self,
    slot,
    confirmsFrom: firstHeightToConfirm(node, parent, slot),
    payments: state.pool.payments.slice(0, options.paymentsMax),
    // The pending votes in the election of the producers.
    choices: choicesForNextBlock(node),
    // The evidence against producers that signed two blocks for one slot, unless the branch has already barred them.
    equivocations: Object.values(state.equivocations).filter(({ producer }) => !parent.barred.includes(producer)),
    ...(readiness.length > 0 && { readiness }),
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

  // `parent.last` has each producer's latest block in the branch. Ours may be one that the journal lacks, for example
  // after a disk was replaced, so take the higher of the two.
  const highestSigned = Math.max(state.produced.height, parent.last[env.self]?.height ?? 0)
  // By rule 1, we may confirm only from the next height on.
  const lowestAllowed = confirmableFrom(highestSigned)

  // Do not confirm blocks that seem very old, because the real reason may be that our clock is far ahead. This could
  // then happen:
  //
  // 1. The others ignore our new block until its slot comes.
  // 2. Its confirmations make some block proposed, but only for us. That raises our lock above all their branches.
  // 3. Until that slot, we can build on none of those branches, and a chain that needs our confirmations halts.
  //
  // So walk back from the parent, and stop at the first block that is too old. The `schedule` lists one round's turns.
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

  // `extendBranch` returns the branch's state after this block, or undefined if the block is invalid. The lock moves up
  // to that state, and never down.
  const branch = extendBranch(node, parent, block)
  if (branch === undefined || compareLocks(branch, lockOf(state)) < 0) return
  state.lockedTerm = branch.term ?? 0
  state.locked = branch.proposed
}

/** Sends the block to this node itself, so that it is broadcast only after its record is durable. */
function publish({ env }: Node, block: Block): void {
  env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
}
