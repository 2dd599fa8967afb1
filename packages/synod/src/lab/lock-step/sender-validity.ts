import type { Invariant, NodeId } from '../../core/index.ts'
import type { FinalProperty, Value } from '../../protocols/lock-step/index.ts'
import type { Json } from '../../simulator/index.ts'
import type { SimulatedLockStep } from './lock-step-description.ts'

// Checks that an honest sender decides the value that it broadcast. The usual validity condition (IC2 in "The Byzantine
// Generals Problem") only compares the other nodes' decisions with the sender's. It would still hold if a traitor made
// all of them, including the sender, decide something that was not proposed.

const name = 'an honest sender decides its own proposal'

/** For the simulator, which knows the sender's inputs. */
export function senderDecidesItsInput(sender: NodeId): Invariant<SimulatedLockStep<unknown, unknown>> {
  return {
    name,
    watch: () => {
      let hasBegun = false
      let proposal: Json | undefined

      return ({ id, state, inputs, decided }) => {
        if (id !== sender || !state.joined) return undefined

        // The proposal is the input that the sender had when it joined. It has none if another node began the
        // broadcast.
        if (!hasBegun) proposal = inputs[0]?.argument
        hasBegun = true

        if (proposal === undefined || decided.length === 0 || state.decision === proposal) return undefined
        return `${id} proposed ${JSON.stringify(proposal)}, but decides ${state.decision ?? 'the default'}`
      }
    },
  }
}

/** For the model checker, which finds the proposal in the sender's state. */
export function senderDecidesItsValue<State>(
  sender: NodeId,
  proposalIn: (state: State) => Value | undefined,
): FinalProperty<State> {
  return {
    name,
    broken: (finished) => {
      const result = finished.find(({ id }) => id === sender)
      if (result === undefined || result.decision === proposalIn(result.state)) return undefined
      return `${sender} proposed ${String(proposalIn(result.state))}, but decides ${result.decision ?? 'the default'}`
    },
  }
}
