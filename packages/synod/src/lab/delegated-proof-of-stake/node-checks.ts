import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  Block,
  Choice,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, headOf, trackNewBlocks, type Node } from './added-blocks.ts'
import { compareLexically, headIsTheBest, lockOf } from './head-checks.ts'
import { producersKeepPromises } from './promise-checks.ts'

// Checks of the conduct of honest nodes, in a simulated run of delegated proof of stake. For each run, an invariant's
// `watch` returns a function that is called after every event, and that describes a violation or returns undefined.
//
// - Each node votes for the producers that it wants. Such a vote is a `Choice`, and is numbered with `sequence`.
// - The elected producers (the `schedule`) take turns, one time slot each. A _round_ is one turn of each of them.
// - A branch has a _term_, which is the height of the block that elected its schedule, or 0 for the initial schedule.
//   It also has a _proposed_ height, which more than two thirds of the producers have confirmed.
// - By signing a block, a producer takes a _lock_ on those two numbers. With the lock (2, 10), it builds only on a
//   branch of a later term, or on one of term 2 whose proposed height is at least 10.
// - A node's _head_ is the last block of its chain.

/** Returns the invariants. The Byzantine nodes, `liars`, are exempt from those that concern signing. */
export function conductChecks(liars: readonly NodeId[]): readonly Invariant<Node>[] {
  return [producersKeepPromises(liars), headIsTheBest, signedIsStored(liars)]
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
        // The blocks in this node's tree that no earlier check has seen, on any node.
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
 * Whether a producer's disk has all that it must know about a block that it has signed:
 *
 * - The block itself, and that its slot is used up (`producedSlots`).
 * - That it has produced a block at this height or a greater one (`produced.height`).
 * - A lock (`lockedTerm`, `locked`) that is at least as high as the one that it took by signing the block (`lockOf`).
 */
function remembersBlock(durable: DelegatedProofOfStakeState, block: Block): boolean {
  const entry = durable.tree.entries[block.id]
  if (entry === undefined || durable.producedSlots?.[block.slot] !== true) return false

  const lock = [durable.lockedTerm ?? 0, durable.locked]
  return durable.produced.height >= entry.height && compareLexically(lock, lockOf(entry)) >= 0
}

/**
 * Whether all of these nodes take part in the chain, as they must once the faults have ended. Each node's latest vote
 * must have taken effect, unless its winners are absent, and each node that is in the schedule must have produced a
 * block in the last round.
 */
export function haveAllTakenPart(nodes: readonly Node[]): boolean {
  const running = nodes.map(({ id }) => id)

  return nodes.every(({ id, state }) => {
    const head = headOf(state)
    // `next` is a schedule that has been elected, but has not begun yet.
    const isElectionPending = head.next !== undefined || couldElectNominees(head, running)
    const isVoteInChain = head.choices[id]?.sequence === state.choices[id]?.sequence

    // The blocks from the head back, one for each producer in the schedule.
    const lastRound = ancestry(state, head, head.height - head.schedule.length)
    const hasProduced = lastRound.some(({ block }) => block.producer === id)
    return !isElectionPending && isVoteInChain && (hasProduced || !head.schedule.includes(id))
  })
}

/** Whether the vote has winners that are still waiting, although enough of them are running to take over. */
function couldElectNominees({ nominated, schedule }: Entry, running: readonly NodeId[]): boolean {
  if (nominated === undefined) return false

  const absent = nominated.filter((id) => !running.includes(id))
  return absent.every((id) => schedule.includes(id)) && 3 * absent.length < nominated.length
}
