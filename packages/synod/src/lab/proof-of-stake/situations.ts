import {
  isExplained,
  watchConflicts,
  type Conflict,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
} from '../../protocols/proof-of-stake/index.ts'
import type { ParticipantNode, Situation } from '../../simulator/index.ts'
import { paymentInBlock, punishedBlocks, reorganization } from '../chains/situations.ts'
import { whenever } from '../simulation/situations.ts'

// The coverage goals of simulated proof-of-stake runs. Two nodes may finalize conflicting blocks, but only for one of
// two reasons. Either enough validators have cast conflicting votes, for which they can be slashed (lose their stake).
// Or enough stake has "leaked": the protocol slowly takes it from validators that seem absent.
//
// Time is divided into epochs, and a checkpoint is the block at which an epoch begins. `whenever(name, holds)` is a
// goal that is reached once `holds` is true for a node.

type Node = ParticipantNode<ProofOfStakeState>

/** The newest block of a node's chain (`applied`), with the stakes and checkpoints after it. Undefined if none. */
export function headOf({ tree, applied }: ProofOfStakeState): ProofOfStakeState['tree']['entries'][string] | undefined {
  const head = applied.at(-1)
  return head === undefined ? undefined : tree.entries[head.id]
}

/** The coverage goals: situations that a series of runs must reach at least once. */
export const situations: readonly Situation<Node>[] = [
  reorganization,
  whenever('no finality for four epochs', ({ state }) => {
    const head = headOf(state)
    if (head === undefined) return false

    // Stake leaks at the end of an epoch that is more than four epochs past the finalized one. So the leak has begun
    // once the current epoch is more than five past it. `checkpoints` has those of the previous and the current epoch.
    const [, currentCheckpoint] = head.checkpoints
    return currentCheckpoint.epoch - head.finalized.epoch > 5
  }),
  paymentInBlock,
  // A block's `proofs` are pairs of conflicting votes, for which the voter is slashed.
  whenever('a validator lost its stake by its votes', ({ state }) => (headOf(state)?.block.proofs.length ?? 0) > 0),
  punishedBlocks,
  whenever('a node needs a trusted checkpoint', ({ state }) => state.awaitsCheckpoint),
]

/**
 * Two more coverage goals, one for each reason for which a conflict between final blocks can be excused. A conflict
 * `isExplained` if 3 × the slashable stake + 2 × the leaked stake is at least the total stake.
 */
export function excusedConflicts(options: ProofOfStakeOptions): readonly Situation<Node>[] {
  const excuse = (name: string, applies: (conflict: Conflict) => boolean): Situation<Node> => ({
    name,
    // `watch` returns the test that is applied after each event. `conflictsOf` finds the conflicts of that event.
    watch: () => {
      const conflictsOf = watchConflicts(options)
      return (node) => conflictsOf(node).some(applies)
    },
  })

  // The validators' guilt is enough if the conflict would be explained even without any leaked stake.
  const isDueToGuilt = (conflict: Conflict): boolean => isExplained({ ...conflict, leaked: 0 })

  return [
    excuse('a conflict is excused by slashable stake', isDueToGuilt),
    excuse('a conflict is excused by the leak', (conflict) => isExplained(conflict) && !isDueToGuilt(conflict)),
  ]
}
