import type { Invariant, NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn, trackNewBlocks, type Node } from './added-blocks.ts'
import { compareLexically, lockOf } from './head-checks.ts'

// An invariant for simulated runs of delegated proof of stake: an honest producer keeps the two promises on which
// safety rests. It shares no code with the protocol.
//
// 1. It never confirms a height twice. A block confirms the heights from its `confirmsFrom` up to its own. So after a
//    block at height 9, the producer's next block must have a `confirmsFrom` of at least 10, on any branch.
// 2. It keeps to its _lock_, which it takes by signing a block. A lock is a pair: the branch's term (which election it
//    follows), and the greatest height that a quorum has confirmed there. With the lock (2, 7), the producer may build
//    on a branch with (2, 8) or (3, 5), but not on one with (2, 6) or (1, 9).
//
// An _entry_ is a block together with what a node has derived from it, such as its height and its lock.

/** A block that an honest producer has signed, and the branch that it extends. */
interface SignedBlock {
  readonly entry: Entry
  readonly parent: Entry
}

/** Compares each new block of a run with its producer's earlier ones. The `liars` are faulty, and are not checked. */
export function producersKeepPromises(liars: readonly NodeId[]): Invariant<Node> {
  return {
    name: 'a producer confirms a height once, and keeps to its lock',
    watch: () => {
      const newBlocksOf = trackNewBlocks()
      const signedBy = new Map<NodeId, SignedBlock[]>()

      return (node) => {
        for (const entry of newBlocksOf(node)) {
          const { producer } = entry.block
          if (liars.includes(producer)) continue

          if (confirmsOldBlocks(node.state, entry)) return `${producer} confirms blocks that are over eight rounds old`

          const signed = { entry, parent: entryIn(node.state, entry.block.parent) }
          const earlier = signedBy.get(producer) ?? []
          for (const other of earlier) {
            const broken = findBrokenPromise(other, signed)
            if (broken !== undefined) return `${producer} ${broken}`
          }
          earlier.push(signed)
          signedBy.set(producer, earlier)
        }
        return undefined
      }
    },
  }
}

/**
 * Whether the block confirms an ancestor that is more than eight rounds older. In one round, each producer in the
 * `schedule` has one time slot.
 *
 * An honest producer does not do that, because such a gap may mean that its own clock is far ahead. The other nodes
 * would then ignore its block until that block's slot comes. Until then, the lock that the producer took with the block
 * could keep it from building on their chain.
 */
function confirmsOldBlocks(state: DelegatedProofOfStakeState, entry: Entry): boolean {
  const { slot, confirmsFrom, parent } = entry.block
  const slotsPerRound = entryIn(state, parent).schedule.length
  const oldestSlot = slot - 8 * slotsPerRound
  // `ancestry` lists the block and its ancestors above the given height, which are the blocks that it confirms.
  return ancestry(state, entry, confirmsFrom - 1).some(({ block }) => block.slot < oldestSlot)
}

/** Describes how two blocks of one producer contradict each other, or returns undefined if they do not. */
function findBrokenPromise(one: SignedBlock, other: SignedBlock): string | undefined {
  const oneSlot = one.entry.block.slot
  const otherSlot = other.entry.block.slot
  if (oneSlot === otherSlot) return `has signed slot ${oneSlot} twice`

  // The slots do not show which block was signed first, because a clock can go back. So either order will do.
  if (maySignInOrder(one, other) || maySignInOrder(other, one)) return undefined

  const slots = `${oneSlot} and ${otherSlot}`
  return `has confirmed a height twice or left its lock, in slots ${slots}`
}

/** Whether a producer that has signed `first` may sign `second` afterward. */
function maySignInOrder(first: SignedBlock, second: SignedBlock): boolean {
  const confirmsOnlyNewHeights = second.entry.block.confirmsFrom > first.entry.height
  const keepsToLock = compareLexically(lockOf(second.parent), lockOf(first.entry)) >= 0
  return confirmsOnlyNewHeights && keepsToLock
}
