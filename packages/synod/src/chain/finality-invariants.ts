import { present, type Invariant, type NodeId } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { ChainNodeState } from './chain-node.ts'
import type { WatchedChain } from './invariants.ts'

// Invariants that the simulator checks for blockchains with finality. An invariant's `watch` is called once per run. It
// returns a function that is called after each event at a node, and that describes a violation or returns undefined.
//
// Two lists in a node's state matter here, and both start at height 1. `applied` has the blocks of the chain that the
// node follows now, and ends with its head. `decided` has the IDs of the blocks that it has declared final.

/** A finalized block is never reverted. */
export const finalityLasts: Invariant<WatchedChain<Pick<ChainNodeState<unknown, unknown>, 'applied' | 'decided'>>> = {
  name: 'what is final stays in the chain',
  watch:
    () =>
    ({ id, state: { applied, decided } }) => {
      // A node that has just restarted has not applied its chain yet.
      if (applied.length === 0) return undefined

      // A block's ID covers all its ancestors, so it is enough to check the last final block.
      const lastFinal = decided.at(-1)
      if (lastFinal === undefined || applied[decided.length - 1]?.id === lastFinal) return undefined
      return `${id} has reverted finalized block ${decided.length}`
    },
}

/**
 * Returns the function for an invariant's `watch`. It looks for a _conflict_: a node finalizes a block that differs
 * from the first one finalized at that height. It passes a description of each conflict to `check`, which returns the
 * text of a violation, or undefined if this conflict is acceptable.
 */
export function atEachConflict<State extends Pick<ChainNodeState<unknown, unknown>, 'decided'>>(
  check: (conflict: string, nodes: readonly WatchedChain<State>[]) => string | undefined,
): ReturnType<Invariant<WatchedChain<State>>['watch']> {
  /** For each height, the first block that any node has finalized there, and that node's ID. */
  const firstDecisions = new Map<number, { readonly id: NodeId; readonly block: BlockId }>()
  const checkedHeights = new Map<NodeId, number>()

  return ({ id, state: { decided } }, nodes) => {
    // Check only the heights that are new since the node's last event. A restart may have lost its latest decisions, so
    // the checked height falls back with them, and they are checked again when the node repeats them.
    const checkedHeight = Math.min(checkedHeights.get(id) ?? 0, decided.length)
    checkedHeights.set(id, decided.length)

    for (let height = checkedHeight + 1; height <= decided.length; height++) {
      const block = present(decided[height - 1], 'each decided height has a block')
      const first = firstDecisions.get(height)
      if (first === undefined) firstDecisions.set(height, { id, block })
      if (first === undefined || first.block === block) continue

      // A node can conflict with its own decision from before a restart.
      const subject = first.id === id ? `${id} has had` : `${first.id} and ${id} have`
      const violation = check(`${subject} different final blocks at height ${height}`, nodes)
      if (violation !== undefined) return violation
    }
    return undefined
  }
}

/** No two nodes ever have different final blocks at one height. */
export const oneFinalBlock: Invariant<WatchedChain<Pick<ChainNodeState<unknown, unknown>, 'decided'>>> = {
  name: 'one final block at each height',
  // Every conflict is a violation.
  watch: () => atEachConflict((conflict) => conflict),
}

/**
 * No node ever holds evidence for punishing ("slashing") an honest producer, even one that has lost unsynced writes in
 * a crash. `byzantine` lists the dishonest producers, and `provenGuilty` those against which a node has evidence.
 */
export function honestAreSafe<State>(
  byzantine: readonly NodeId[],
  provenGuilty: (state: State) => readonly NodeId[],
): Invariant<WatchedChain<State>> {
  return {
    name: 'no proof against an honest producer',
    watch:
      () =>
      ({ id, state }) => {
        const honest = provenGuilty(state).find((producer) => !byzantine.includes(producer))
        return honest === undefined ? undefined : `${id} has slashing evidence against ${honest}`
      },
  }
}
