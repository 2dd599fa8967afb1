import type { Invariant, NodeId } from '../../core/index.ts'
import type { FinalProperty, Value } from '../../protocols/lock-step/index.ts'
import type { Json } from '../../simulator/index.ts'
import type { SimulatedLockStep } from './lock-step-description.ts'

// Checks that an honest sender decides the value that it broadcast. The usual validity condition (IC2 in "The Byzantine
// Generals Problem") only compares the other nodes' decisions with the sender's. It would still hold if a traitor made
// all of them, including the sender, decide something that was not proposed.

const name = 'an honest sender decides its own proposal'

/** The check as an invariant for the simulator, which records the `inputs` that clients have given to each node. */
export function senderDecidesItsInput(sender: NodeId): Invariant<SimulatedLockStep<unknown, unknown>> {
  return {
    name,
    // `watch` is called once per run. It returns the function that checks a node after each event.
    watch: () => {
      let hasBegun = false
      let proposal: Json | undefined

      return ({ id, state, inputs, decided }) => {
        if (id !== sender || !state.joined) return undefined

        // When the sender is first seen to have joined the broadcast, its first input is its proposal. If another node
        // began the broadcast, the sender has no input by then, and there is nothing to check.
        if (!hasBegun) {
          proposal = inputs[0]?.argument
          hasBegun = true
        }

        if (proposal === undefined || decided.length === 0 || state.decision === proposal) return undefined
        return `${id} proposed ${JSON.stringify(proposal)}, but decides ${state.decision ?? 'the default'}`
      }
    },
  }
}

/** The same check for the model checker, after the last round. `proposalIn` reads the proposal from a node's state. */
export function senderDecidesItsValue<State>(
  sender: NodeId,
  proposalIn: (state: State) => Value | undefined,
): FinalProperty<State> {
  return {
    name,
    broken: (honestNodes) => {
      // A sender that is a traitor is not in the list.
      const result = honestNodes.find(({ id }) => id === sender)
      if (result === undefined || result.decision === proposalIn(result.state)) return undefined
      return `${sender} proposed ${String(proposalIn(result.state))}, but decides ${result.decision ?? 'the default'}`
    },
  }
}
