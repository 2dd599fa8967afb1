import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'
import type { LockStepDescription, LockStepSettings, SimulatedLockStep } from './lock-step-description.ts'
import type { Forgeries } from './traitors.ts'

/** An algorithm's own coverage goals, and those that all synchronous algorithms share. Only honest nodes reach them. */
export function lockStepSituations<State, Message>(
  { situations, attacks }: LockStepDescription<State, Message>,
  { liars, faults }: LockStepSettings,
  forgeries: Forgeries<Message>,
): readonly Situation<SimulatedLockStep<State, Message>>[] {
  type Node = SimulatedLockStep<State, Message>

  // `heard` holds the messages that a node has received. A flaw is the way in which a traitor's message is invalid.
  const hasFlaw = ({ state }: Node, flaw: string): boolean =>
    state.heard.some(({ from, round, message }) => forgeries.flawOf(from, round, message) === flaw)

  const shared = [
    whenever<Node>(
      'two honest nodes decide',
      (_, nodes) => nodes.filter(({ decided }) => decided.length > 0).length > 1,
    ),
    whenever<Node>(
      'f traitors take part, with f ≥ 2',
      ({ state }) => state.joined && faults > 1 && liars.length === faults,
    ),
    whenever<Node>('a message arrives before its round', ({ state }) =>
      state.heard.some(({ round }) => round > state.round),
    ),
    // A node that has joined the broadcast is in round 0 only if it has stopped taking part.
    whenever<Node>('a node drops out during the rounds', ({ state }) => state.joined && state.round === 0),
    ...(attacks?.flaws ?? []).map((flaw) => whenever<Node>(`a message has ${flaw}`, (node) => hasFlaw(node, flaw))),
  ]

  return [...situations, ...shared].map(({ name, watch }) => ({
    name,
    watch: () => {
      const isReached = watch()
      return (node, nodes) => !liars.includes(node.id) && isReached(node, nodes)
    },
  }))
}
