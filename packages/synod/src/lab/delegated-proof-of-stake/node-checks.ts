import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  Block,
  Choice,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn, headOf, trackNewBlocks, type Node } from './added-blocks.ts'
import { compareLexically, headIsTheBest, lockOf } from './head-checks.ts'

// Invariants for the simulator, which check what the safety argument of delegated proof of stake assumes about an
// honest node. They share no code with the protocol. For each run, an invariant's `watch` returns a function that is
// called after every event, and that describes a violation or returns undefined.
//
// - Each node votes for the producers that it wants. Such a vote is a `Choice`, and a node numbers its votes with
//   `sequence`.
// - The elected producers (the `schedule`) take turns, one time slot each. A _round_ is one turn of each of them.
// - With each block, its producer confirms the heights from `confirmsFrom` up to the block's own.
// - A branch's _lock_ is its term (which election it follows) and its proposed height (the highest that a quorum has
//   confirmed). A producer that signs a block takes that lock, and must not build on a branch with a lower one.
// - An _entry_ is a block together with what a node has derived from it. A node's _head_ is the last block of its
//   chain.

/** Returns the invariants. The Byzantine nodes, `liars`, are exempt from those that concern signing. */
export function conductChecks(liars: readonly NodeId[]): readonly Invariant<Node>[] {
  return [producersKeepPromises(liars), headIsTheBest, signedIsStored(liars)]
}

/** A block that an honest producer has signed, and the branch that it extends. */
interface SignedBlock {
  readonly entry: Entry
  readonly parent: Entry
}

function producersKeepPromises(liars: readonly NodeId[]): Invariant<Node> {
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
 * Whether the block confirms an ancestor that is more than eight rounds older. An honest producer does not do that,
 * because the ancestor may only seem old to a clock that is far ahead. The others would ignore the block until its slot
 * comes, and all that time its lock could keep the producer from building on their chain.
 */
function confirmsOldBlocks(state: DelegatedProofOfStakeState, entry: Entry): boolean {
  const { slot, confirmsFrom, parent } = entry.block
  const slotsPerRound = entryIn(state, parent).schedule.length
  const oldestSlot = slot - 8 * slotsPerRound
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

/**
 * If a producer lost its power now, it would still remember every block and vote that it has signed and that another
 * node has received. `durable` is the state that a node would recover from its disk.
 */
function signedIsStored(liars: readonly NodeId[]): Invariant<Node> {
  return {
    name: 'a block or vote is stored before it is sent',
    watch: () => {
      const newBlocksOf = trackNewBlocks()

      return (node, nodes) => {
        const blocks = newBlocksOf(node)

        // The node's `choices` hold the latest vote that it has received from each other node.
        for (const { id, durable } of nodes) {
          if (id === node.id || liars.includes(id)) continue
          const vote = node.state.choices[id]
          if (vote !== undefined && !remembersVote(durable, vote)) return `${id} would forget its vote ${vote.sequence}`
        }

        const forgotten = blocks.find(({ block }) => {
          const producer = nodes.find(({ id }) => id === block.producer && !liars.includes(id))
          return producer !== undefined && !remembersBlock(producer.durable, block)
        })
        return forgotten && `${forgotten.block.producer} would forget its block of slot ${forgotten.block.slot}`
      }
    },
  }
}

function remembersVote({ choices }: DelegatedProofOfStakeState, { holder, sequence }: Choice): boolean {
  return (choices[holder]?.sequence ?? 0) >= sequence
}

/**
 * Whether a producer's disk has all that it must know about a block that it has signed: the block itself, that the slot
 * is used up, the height up to which it has confirmed, and its lock.
 */
function remembersBlock(durable: DelegatedProofOfStakeState, block: Block): boolean {
  const entry = durable.tree.entries[block.id]
  if (entry === undefined || durable.producedSlots?.[block.slot] !== true) return false

  const lock = [durable.lockedTerm ?? 0, durable.locked]
  return durable.produced.height >= entry.height && compareLexically(lock, lockOf(entry)) >= 0
}

/**
 * Whether all of these nodes take part in the chain, as they must once the faults have ended. Each node's latest vote
 * must have taken effect, and each node that is in the schedule must have produced a block in the last round.
 */
export function haveAllTakenPart(core: readonly Node[]): boolean {
  return core.every(({ id, state }) => {
    const head = headOf(state)
    const isElectionPending = head.next !== undefined
    const isVoteInChain = head.choices[id]?.sequence === state.choices[id]?.sequence

    const lastRound = ancestry(state, head, head.height - head.schedule.length)
    const hasProduced = lastRound.some(({ block }) => block.producer === id)
    return !isElectionPending && isVoteInChain && (hasProduced || !head.schedule.includes(id))
  })
}
