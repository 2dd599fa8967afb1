import { present, type NodeId } from '../../core/index.ts'
import { ModelSpace, type Model } from '../../explorer/index.ts'
import type { Finished, Synchronous } from '../../protocols/lock-step/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import type { LockStepModel } from './model-spec.ts'
import { nodeAt, offerDeliveries, offerSending, type NodeState, type Progress, type RunState } from './round-steps.ts'

// A model of any synchronous (lock-step) broadcast algorithm, such as Dolev-Strong or OM(m), for the model checker. It
// runs the rounds directly, without timers. A "traitor" is a Byzantine node. It has no state and runs no code: the
// model instead tries all the messages that the traitors could send.
//
// A round consists of these steps:
//
// 1. All honest nodes send, in a single step. The traitors read everything that is sent.
// 2. The honest nodes receive, one node per step. A node gets its honest messages, and whatever the traitors add.
//
// A state of the model has two parts. `processes` has each node's state, or null for a traitor. `shared` has the
// `round`, and in `turn` the index of the node that receives next, which is undefined before step 1. The type `Memory`
// is the traitors' record of the honest messages that they have read.

/** Builds the model, which combines the algorithm's production code with every possible behavior of the traitors. */
export function lockStepModel<State, Message, Memory>(
  spec: LockStepModel<State, Message, Memory>,
): Model<NodeState<State>, Progress<Message, Memory>, never> {
  const { nodes, properties } = spec
  const signatures = new VirtualSignatures()
  const algorithms = nodes.map((self) => spec.make({ self, ...signatures.port(self) }))
  const rounds = present(algorithms[0], 'there is a node').rounds
  const setup = { spec, algorithms, signatures }

  return {
    initial: initialStates(spec, algorithms),
    names: nodes,
    // The model checker calls this for each state. Each step that is possible there is offered by a call to `take`.
    actions(state, take) {
      const { round, turn } = state.shared
      if (round > rounds) return

      if (turn === undefined) offerSending(setup, state, take)
      else offerDeliveries(setup, state, turn, take)
    },
    properties: [
      // The algorithm's properties are checked only after the last round. `broken` describes a violation, if any.
      ...properties.map(({ name, broken }) => ({
        kind: 'always' as const,
        name,
        broken: (state: RunState<State, Message, Memory>) =>
          state.shared.round > rounds ? broken(honestDecisions(nodes, algorithms, state)) : undefined,
      })),
      // A `sometimes` property must hold in at least one state. This one shows that the search gets to the end.
      { kind: 'sometimes', name: 'all honest nodes have decided', seen: ({ shared }) => shared.round > rounds },
    ],
  }
}

/** The honest nodes with their decisions, after the last round. */
function honestDecisions<State, Message, Memory>(
  nodes: readonly NodeId[],
  algorithms: readonly Synchronous<State, Message>[],
  { processes }: RunState<State, Message, Memory>,
): Finished<State>[] {
  return algorithms.flatMap((algorithm, i) => {
    const state = processes[i] ?? null
    return state === null ? [] : [{ id: nodeAt(nodes, i), state, decision: algorithm.decision(state) }]
  })
}

/** One initial state for each set of traitors and each input. A traitorous sender needs no input. */
function initialStates<State, Message, Memory>(
  { nodes, sender, traitors: traitorSets, values, remember }: LockStepModel<State, Message, Memory>,
  algorithms: readonly Synchronous<State, Message>[],
): RunState<State, Message, Memory>[] {
  return traitorSets.flatMap((traitors) => {
    const inputs = traitors.includes(sender) ? [undefined] : values
    return inputs.map((input) => {
      const processes = algorithms.map((algorithm, i) => {
        const id = nodeAt(nodes, i)
        if (traitors.includes(id)) return null
        return algorithm.initial(id === sender ? input : undefined)
      })
      // No message has been sent or has missed its round (`late`) yet, and the traitors have read nothing.
      const emptyMemory = remember(undefined, [])
      const shared = { round: 1, turn: undefined, sent: [], late: 0, memory: emptyMemory }
      // `messages` is the model checker's own network, which this model does not use.
      return { processes, shared, messages: [] }
    })
  })
}

/** The model's state space, for a search. Its report also tells the user that the model has no timers. */
export class LockStepSpace<State, Message, Memory> extends ModelSpace<
  NodeState<State>,
  Progress<Message, Memory>,
  never
> {
  constructor(spec: LockStepModel<State, Message, Memory>) {
    super(lockStepModel(spec))
  }

  override leftOut(): readonly string[] {
    return ['timers: the rounds are given']
  }
}
