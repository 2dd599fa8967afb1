// Invariants for simulated proof-of-work miners. Each `watch` returns a function that the simulator calls after every
// event at a node, and that describes a violation or returns undefined. These fields of a node's state are used:
//
// - `tree` holds all blocks that the node knows. A block is "connected" when it is added there.
// - `applied` is the node's chain, whose last block is the head. The block at height h is `applied[h - 1]`.
// - `candidate` is the block that the node is mining.
// - `decided` lists the IDs of the blocks that have had enough confirmations, again beginning at height 1.

import type { BlockId } from '../../chain/index.ts'
import type { Invariant, NodeId } from '../../core/index.ts'
import type { ProofOfWorkOptions, ProofOfWorkState } from '../../protocols/proof-of-work/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'
import { brokenByContent, brokenByEntry } from './block-rules.ts'

type Node = ParticipantNode<ProofOfWorkState>

/** Checks each rule of proof of work where a node applies it. `forgers` are the nodes that send invalid blocks. */
export function minerChecks(options: ProofOfWorkOptions, forgers: readonly NodeId[]): readonly Invariant<Node>[] {
  return [
    onlyValidBlocks(options),
    noValidBlockIsRejected(forgers),
    minesOnItsHead(options),
    decidesAtDepth(options),
    decisionsAreDurable,
  ]
}

function onlyValidBlocks(options: ProofOfWorkOptions): Invariant<Node> {
  return {
    name: 'only valid blocks are connected',
    watch: () => {
      // A tree numbers its blocks in the order of their arrival. `tree.order` gives the ID for each number, and
      // `tree.arrivals` is the next number. Checking starts at 1, because 0 is the genesis block.
      const nextToCheck = new WeakMap<ProofOfWorkState, number>()

      return ({ id, state }) => {
        const { tree } = state
        const first = nextToCheck.get(state) ?? 1
        nextToCheck.set(state, tree.arrivals)

        for (let arrival = first; arrival < tree.arrivals; arrival++) {
          const entry = tree.entries[tree.order?.[arrival] ?? '']
          const broken = entry && brokenByEntry(entry, tree, options)
          if (broken !== undefined) return `${id} has connected a block that ${broken}`
        }
        return undefined
      }
    },
  }
}

/** A run without forgers has only valid blocks, so no node may mark any as invalid. */
function noValidBlockIsRejected(forgers: readonly NodeId[]): Invariant<Node> {
  return {
    name: 'no valid block is rejected',
    // Only runs without forgers count as a test of this invariant.
    precondition: () => forgers.length === 0,
    watch:
      () =>
      ({ id, state }) => {
        if (forgers.length > 0) return undefined
        const [rejected] = Object.keys(state.tree.invalid)
        return rejected === undefined
          ? undefined
          : `${id} has rejected block ${rejected.slice(0, 8)} of an honest miner`
      },
  }
}

function minesOnItsHead(options: ProofOfWorkOptions): Invariant<Node> {
  return {
    name: 'a miner works on a valid child of its head',
    watch: () => {
      const checkedCandidates = new WeakSet<object>()

      return ({ id, state: { candidate, applied, ledger, tree } }) => {
        // While the chain is empty, the head is the genesis block, whose ID is `ledger.chain`.
        const head = tree.entries[applied.at(-1)?.id ?? ledger.chain]
        if (candidate === undefined || head === undefined) return `${id} is not mining`
        if (candidate.parent !== head.block.id) return `${id} mines on a block that is not its head`
        if (candidate.producer !== id) return `${id} mines for ${candidate.producer}`

        if (checkedCandidates.has(candidate)) return undefined
        checkedCandidates.add(candidate)
        const broken = brokenByContent(candidate, head, tree, options)
        return broken === undefined ? undefined : `${id} mines a block that ${broken}`
      }
    },
  }
}

function decidesAtDepth({ confirmations }: ProofOfWorkOptions): Invariant<Node> {
  return {
    name: 'a block is decided when it has enough confirmations',
    watch: () => {
      const checkedHeights = new WeakMap<ProofOfWorkState, number>()

      return ({ id, state }) => {
        const { decided, applied } = state
        // A block's confirmations are the blocks from itself up to the head. With a head at 10, block 5 has six.
        const dueHeight = applied.length - confirmations + 1
        if (decided.length < dueHeight)
          return `${id} has not decided block ${dueHeight}, although its head is ${applied.length}`

        const first = checkedHeights.get(state) ?? 0
        checkedHeights.set(state, decided.length)
        for (let height = first + 1; height <= decided.length; height++) {
          if (!isConfirmed(state, height, confirmations)) return `${id} has decided block ${height} too early`
        }
        return undefined
      }
    },
  }
}

/**
 * Whether the block that was decided at this height has enough confirmations. The node may have switched to another
 * branch since it decided, so any branch of the tree will do.
 */
function isConfirmed({ decided, applied, tree }: ProofOfWorkState, height: number, confirmations: number): boolean {
  const block = decided[height - 1]
  const tipHeight = height + confirmations - 1

  // In the usual case, the block is still on the node's chain.
  if (applied[height - 1]?.id === block && applied.length >= tipHeight) return true

  // Otherwise look for a block at the required height that descends from it.
  return Object.values(tree.entries).some((tip) => {
    if (tip.height !== tipHeight) return false
    let ancestor: BlockId | undefined = tip.block.id
    for (let depth = 1; depth < confirmations; depth++) ancestor = tree.entries[ancestor ?? '']?.block.parent
    return ancestor === block
  })
}

const decisionsAreDurable: Invariant<Node> = {
  name: 'a reported decision is durable',
  watch: () => {
    const checkedCounts = new Map<NodeId, number>()

    // The simulator keeps two things beside a node's state: the decisions that the node has reported to it, and the
    // state that a power failure would leave (`durable`).
    return ({ id, decided: allReports, durable }) => {
      const newReports = allReports.slice(checkedCounts.get(id) ?? 0)
      checkedCounts.set(id, allReports.length)

      // A report has the block's height as its `index`, and the block's producer as its command's `origin`.
      for (const { index, command } of newReports) {
        const stored = durable.tree.entries[durable.decided[index - 1] ?? '']
        if (stored === undefined) return `${id} has reported decision ${index} before it was stored`
        if (stored.block.producer !== command?.origin) return `${id} has reported another block ${index} than it stored`
      }
      return undefined
    }
  },
}
