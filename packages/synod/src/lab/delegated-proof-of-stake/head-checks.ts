import type { Invariant, NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import { headOf, type Node } from './added-blocks.ts'

// Checks that a simulated node of delegated proof of stake chooses the right _head_, the last block of its chain. It
// shares no code with the protocol. For each run, `watch` returns a function that is called after every event, and that
// describes a violation or returns undefined.
//
// An _entry_ is a block together with what a node has derived from it. A branch's _lock_ is its term (which election it
// follows) and its proposed height (the highest that a quorum of producers has confirmed).

export const headIsTheBest: Invariant<Node> = {
  name: 'a node follows the best branch, and decides what it proves',
  watch: () => {
    const lastSeen = new Map<NodeId, string>()

    return ({ id, state }) => {
      // `applied` is the node's chain after the genesis block. A node that has just restarted has not applied it yet.
      if (state.applied.length === 0) return undefined

      // Skip the check if the node has the same head, blocks and decisions as at the last one. `arrivals` counts the
      // blocks that it has ever added.
      const head = headOf(state)
      const summary = `${head.block.id} ${state.tree.arrivals} ${state.decided.length}`
      if (lastSeen.get(id) === summary) return undefined
      lastSeen.set(id, summary)

      // No block that the node could have chosen may rank above its head.
      const better = descendantsOfIrreversible(state).find((entry) => compareLexically(rankOf(entry), rankOf(head)) > 0)
      if (better !== undefined) return `${id} prefers [${rankOf(head).join()}] to [${rankOf(better).join()}]`

      // The node must decide (report as final) all that its head shows to be irreversible, and nothing without proof.
      // `state.decided` lists blocks from height 1 on, so its length is a height, as is an entry's `irreversible`.
      const decidedHeight = state.decided.length
      if (decidedHeight < head.irreversible) return `${id} has not decided irreversible block ${head.irreversible}`
      return decidedHeight > provenIrreversible(state)
        ? `${id} has decided block ${decidedHeight} without proof`
        : undefined
    }
  },
}

/** Returns the blocks that the node may choose as its head: those that descend from its last irreversible block. */
function descendantsOfIrreversible(state: DelegatedProofOfStakeState): Entry[] {
  // Unlike an entry's `irreversible`, the node's is a block's ID.
  const reached = new Set([state.irreversible])
  const entries: Entry[] = []

  // `open` lists the blocks that are not final yet, parents first.
  for (const id of state.open) {
    const entry = state.tree.entries[id]
    if (entry === undefined || !reached.has(entry.block.parent)) continue
    reached.add(id)
    entries.push(entry)
  }
  return entries
}

/** Returns the greatest height that any of the node's branches shows to be irreversible. */
function provenIrreversible(state: DelegatedProofOfStakeState): number {
  const branches = [headOf(state), ...descendantsOfIrreversible(state)]
  return branches.reduce((highest, { irreversible }) => Math.max(highest, irreversible), 0)
}

export function lockOf({ term = 0, proposed }: Entry): number[] {
  return [term, proposed]
}

/** The numbers by which a node chooses between branches, most important first. */
function rankOf(entry: Entry): number[] {
  return [...lockOf(entry), entry.irreversible, entry.height]
}

/** Compares two lists by their first differing number. The result is positive if `one` is higher. */
export function compareLexically(one: readonly number[], other: readonly number[]): number {
  const differences = one.map((value, i) => value - (other[i] ?? 0))
  return differences.find((difference) => difference !== 0) ?? 0
}
