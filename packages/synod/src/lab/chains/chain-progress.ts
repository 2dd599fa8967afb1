import type { ParticipantNode } from '../../simulator/index.ts'
import type { AnyState, ChainOptions } from './chain-description.ts'

// The liveness checks of a simulated blockchain. They apply to the _core_: the nodes that must make progress once the
// faults have ended. In a node's state, `applied` lists the blocks of its current chain, and `decided` the final ones.

/**
 * Returns a check that the core has made progress. All of its nodes must have the same newest block. In addition, each
 * node's `settledHeight` must exceed the length of the core's longest chain at the time when the faults ended. That
 * height is the number of final blocks, unless the chain's description defines it differently.
 */
export function createProgressCheck<State extends AnyState>(
  settledHeight: (state: State) => number,
): (core: readonly ParticipantNode<State>[]) => boolean {
  let heightAfterFaults: number | undefined

  return (core) => {
    // The simulator first calls this check when the faults have just ended, so the first call sets the mark to beat.
    heightAfterFaults ??= Math.max(...core.map(({ state }) => state.applied.length))
    const lowestHeight = Math.min(...core.map(({ state }) => settledHeight(state)))
    const heads = new Set(core.map(({ state }) => state.applied.at(-1)?.id))
    return lowestHeight > heightAfterFaults && heads.size === 1
  }
}

/** Whether the node has no pending payments, or has them only because its newest block is full. */
export function hasNoStuckPayments({ pool, tree, applied }: AnyState, { paymentsMax }: ChainOptions): boolean {
  const head = tree.entries[applied.at(-1)?.id ?? '']
  return pool.payments.length === 0 || head?.block.payments.length === paymentsMax
}

export function statusOf(state: AnyState | undefined): string {
  if (state === undefined) return 'is down'
  const { ledger, decided, pool } = state
  return `is at height ${ledger.height}, with ${decided.length} decided blocks and ${pool.payments.length} pending payments`
}
