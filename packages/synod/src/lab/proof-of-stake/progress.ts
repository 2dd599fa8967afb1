import type { NodeId } from '../../core/index.ts'
import {
  branchIn,
  epochOf,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
} from '../../protocols/proof-of-stake/index.ts'
import { headOf } from './situations.ts'

// Which validators must make progress after the faults of a simulated run, and when that has become impossible.
//
// In a node's state, `decided` lists the final blocks. Its _head_ is the newest block of its chain, with the stakes and
// checkpoints after that block. Once nothing has been finalized for more than four epochs, absent validators lose stake
// in each epoch: it "leaks".

/** Whether two nodes have decided different blocks. No rule can bring them together again. */
export function haveSplit(states: readonly ProofOfStakeState[]): boolean {
  // A block's ID depends on its ancestors, so it is enough to compare the last block of the shorter list.
  const disagrees = ({ decided }: ProofOfStakeState, longer: ProofOfStakeState): boolean =>
    decided.length <= longer.decided.length && longer.decided[decided.length - 1] !== decided.at(-1)
  return states.some((state) => states.some((other) => disagrees(state, other)))
}

/**
 * Whether all stake has leaked away, so that nobody may produce a block any more. That takes more than `leakQuotient`
 * epochs without finality, which is tested first because it is cheaper.
 */
export function hasLeakedAll(state: ProofOfStakeState, options: ProofOfStakeOptions): boolean {
  const head = headOf(state)
  const epoch = epochOf(state.slot, options)
  if (head === undefined || epoch - head.finalized.epoch <= options.leakQuotient) return false

  // Advance the head's stakes to the current epoch, as if no further block were produced.
  const { stakes } = branchIn(epoch, head, head.block.id, options)
  return Object.values(stakes).every((stake) => stake === 0)
}

/**
 * Returns the shortest prefix of `candidates` that holds two thirds of the stake, or undefined if there is none. Stakes
 * change, and differ between branches. The prefix must therefore be enough both at genesis and at every node's head.
 */
export function supermajorityOf(
  candidates: readonly NodeId[],
  states: readonly ProofOfStakeState[],
  { genesis }: ProofOfStakeOptions,
): readonly NodeId[] | undefined {
  const distributions = [genesis.stakes, ...states.map((state) => headOf(state)?.stakes ?? genesis.stakes)]
  const isEnough = (prefix: readonly NodeId[]): boolean =>
    distributions.every((stakes) => {
      const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
      return 3 * stakeOf(prefix) >= 2 * stakeOf(Object.keys(stakes))
    })

  const prefixes = candidates.map((_, i) => candidates.slice(0, i + 1).toSorted())
  return prefixes.find(isEnough)
}
