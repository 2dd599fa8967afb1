import type { Invariant, NodeId } from '../../core/index.ts'
import { interactiveConsistency, lockStepInvariants } from '../../protocols/lock-step/index.ts'
import { agreement, integrity } from '../../simulator/index.ts'
import type { Interruptions } from './interruptions.ts'
import type { LockStepDescription, LockStepSettings, SimulatedLockStep } from './lock-step-description.ts'
import { senderDecidesItsInput } from './sender-validity.ts'

// The invariants of a simulated synchronous broadcast, which guarantees agreement only if at most f nodes are faulty. A
// node is faulty if it is Byzantine (one of the `liars`), or if a crash or a pause "interrupts" it during the rounds.

/**
 * Returns the invariants of one run. `integrity`, which says that a node never changes its decision, always applies.
 * The others apply only to correct nodes, and only while the faults are tolerated.
 */
export function runInvariants<State, Message>(
  { properties: algorithmProperties }: LockStepDescription<State, Message>,
  { sender, liars, faults: f }: LockStepSettings,
  interruptions: Interruptions,
): readonly Invariant<SimulatedLockStep<State, Message>>[] {
  type NodeInvariant = Invariant<SimulatedLockStep<State, Message>>

  const isCorrect = (id: NodeId): boolean => !liars.includes(id) && !interruptions.nodes.has(id)

  // The guarantees are checked in two cases:
  // - No node was interrupted. This includes runs with more than f liars, which a scenario sets up to show the damage.
  // - The liars and the interrupted nodes together are at most f.
  const isTolerated = (): boolean =>
    interruptions.nodes.size === 0 || new Set([...liars, ...interruptions.nodes]).size <= f

  // Restricts an invariant to correct nodes and tolerated runs.
  const whileTolerated = ({ name, watch }: NodeInvariant): NodeInvariant => ({
    name,
    // A run has really put the invariant to the test once at least two correct nodes have decided.
    precondition: (_, nodes) =>
      isTolerated() && nodes.filter(({ id, decided }) => isCorrect(id) && decided.length > 0).length > 1,
    // Returns the function that checks a node after each event.
    watch: () => {
      const check = watch()
      return (node, nodes) => {
        // Bring the set of interrupted nodes up to date first, because the next line depends on it.
        interruptions.observe(node)
        return isTolerated() && isCorrect(node.id) ? check(node, nodes) : undefined
      }
    },
  })

  // Interactive consistency means that all correct nodes decide the same value, which is the sender's if it is correct.
  const finalProperties = [...interactiveConsistency(sender), ...algorithmProperties]
  // The algorithm takes this many rounds to tolerate f faults, so the final properties must hold after them.
  const rounds = f + 1
  const algorithmInvariants = lockStepInvariants<State, Message>(finalProperties, rounds, isCorrect)
  // `agreement` is the simulator's general invariant that no two nodes decide differently.
  const needingTolerance = [...algorithmInvariants, agreement, senderDecidesItsInput(sender)]
  return [...needingTolerance.map(whileTolerated), integrity]
}
