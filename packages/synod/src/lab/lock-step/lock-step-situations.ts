import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'
import type { LockStepDescription, LockStepSettings, SimulatedLockStep } from './lock-step-description.ts'
import type { Forgeries } from './traitors.ts'

/**
 * Returns the coverage goals ("situations") of a synchronous broadcast algorithm: states that at least one of many
 * simulated runs must reach. They are the algorithm's own goals, and those that all such algorithms share.
 *
 * `liars` are the run's Byzantine nodes, also called traitors. The algorithm is set to tolerate f of them.
 */
export function lockStepSituations<State, Message>(
  { situations, attacks }: LockStepDescription<State, Message>,
  { liars, faults: f }: LockStepSettings,
  forgeries: Forgeries<Message>,
): readonly Situation<SimulatedLockStep<State, Message>>[] {
  type Node = SimulatedLockStep<State, Message>

  // A node's state says whether it has `joined` the broadcast, which `round` it is in, and what it has `heard`.
  // `forgeries` knows which of the traitors' messages are invalid, and why. That reason is the message's "flaw".
  const hasHeardFlaw = ({ state }: Node, flaw: string): boolean =>
    state.heard.some(({ from, round, message }) => forgeries.flawOf(from, round, message) === flaw)

  const shared = [
    // A traitor never reports a decision (see lock-step-nodes.ts), so only honest nodes are counted here.
    whenever<Node>(
      'two honest nodes decide',
      (_, nodes) => nodes.filter(({ decided }) => decided.length > 0).length > 1,
    ),
    whenever<Node>('f traitors take part, with f ≥ 2', ({ state }) => state.joined && f > 1 && liars.length === f),
    whenever<Node>('a message arrives before its round', ({ state }) =>
      state.heard.some(({ round }) => round > state.round),
    ),
    // A node that has joined the broadcast is in round 0 only if it has stopped taking part.
    whenever<Node>('a node drops out during the rounds', ({ state }) => state.joined && state.round === 0),
    ...(attacks?.flaws ?? []).map((flaw) =>
      whenever<Node>(`a message has ${flaw}`, (node) => hasHeardFlaw(node, flaw)),
    ),
  ]

  // Restrict each goal to the honest nodes. `watch` returns the function that tests a node after each event.
  return [...situations, ...shared].map(({ name, watch }) => ({
    name,
    watch: () => {
      const isReached = watch()
      return (node, nodes) => !liars.includes(node.id) && isReached(node, nodes)
    },
  }))
}
