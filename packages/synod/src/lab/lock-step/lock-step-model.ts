import { present, type NodeId } from '../../core/index.ts'
import { ModelSpace, type Model, type ModelState, type Take } from '../../explorer/index.ts'
import type { Finished, Synchronous } from '../../protocols/lock-step/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { subsets } from './combinations.ts'
import type { LockStepModel, Sent } from './model-spec.ts'
import { describeDelivery, describeSends, describeTraitors } from './step-texts.ts'

// A model of any synchronous (lock-step) broadcast algorithm, such as Dolev-Strong or OM(m), for the model checker. It
// runs the rounds directly, without timers. A "traitor" is a Byzantine node. It has no state and runs no code: the
// model instead tries all the messages that the traitors could send.
//
// A round consists of these steps:
//
// 1. All honest nodes send, in a single step. The traitors read everything that is sent.
// 2. The honest nodes receive, one node per step. A node gets its honest messages, and whatever the traitors add.

/** The part of a run's state that belongs to no node. */
interface Progress<Message, Memory> {
  readonly round: number
  /** The index of the node that receives next, or undefined at the start of a round, before anyone has sent. */
  readonly turn: number | undefined
  /** This round's honest messages that have not been delivered yet. */
  readonly sent: readonly Sent<Message>[]
  /** The number of late messages so far. */
  readonly late: number
  readonly memory: Memory
}

/** A node's state, or null for a traitor. */
type NodeState<State> = State | null

/**
 * One state of the search. `processes` has the state of each node, and `shared` has the `Progress`. The model checker's
 * own network is not used, so its message type is `never`.
 */
type RunState<State, Message, Memory> = ModelState<NodeState<State>, Progress<Message, Memory>, never>

/** Offers one possible step to the model checker. It takes the step's description, and the parts that change. */
type TakeStep<State, Message, Memory> = Take<NodeState<State>, Progress<Message, Memory>, never>

/** What the steps of one model share. */
interface Setup<State, Message, Memory> {
  readonly spec: LockStepModel<State, Message, Memory>
  /** One instance of the algorithm for each node, in the order of the nodes. */
  readonly algorithms: readonly Synchronous<State, Message>[]
  readonly signatures: VirtualSignatures
}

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
    // The model checker calls this for each state, to learn which steps are possible there.
    actions(state, take) {
      const { round, turn } = state.shared
      if (round > rounds) return

      if (turn === undefined) offerSending(setup, state, take)
      else offerDeliveries(setup, state, turn, take)
    },
    properties: [
      // The algorithm's properties are checked only after the last round.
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

/** Offers the step that begins a round, in which all honest nodes send. */
function offerSending<State, Message, Memory>(
  { spec, algorithms }: Setup<State, Message, Memory>,
  { processes, shared }: RunState<State, Message, Memory>,
  take: TakeStep<State, Message, Memory>,
): void {
  const { round } = shared
  const sent = processes.flatMap((nodeState, i) => {
    if (nodeState === null) return []
    const algorithm = present(algorithms[i], 'each node has an algorithm')
    return sentBy(nodeAt(spec.nodes, i), round, nodeState, algorithm)
  })
  const memory = spec.remember(shared.memory, sent)
  const firstReceiver = processes.findIndex((nodeState) => nodeState !== null)

  // The description of a run's first step also says who the traitors are.
  const introduction = round > 1 ? '' : `${describeTraitors(traitorsAmong(spec.nodes, processes))}; `
  const action = `round ${round}: ${introduction}${describeSends(spec, sent)}`
  take(action, { shared: { ...shared, turn: firstReceiver, sent, memory } })
}

/** Offers a step for each distinct state that the honest node at index `turn` can reach by receiving this round. */
function offerDeliveries<State, Message, Memory>(
  { spec, algorithms, signatures }: Setup<State, Message, Memory>,
  { processes, shared }: RunState<State, Message, Memory>,
  turn: number,
  take: TakeStep<State, Message, Memory>,
): void {
  const { round, late: lateSoFar, memory } = shared
  const to = nodeAt(spec.nodes, turn)
  // `present` refuses only undefined, so convert a traitor's null to that.
  const nodeState = present(processes[turn] ?? undefined, 'an honest node has a state')
  const algorithm = present(algorithms[turn], 'each node has an algorithm')
  const traitors = traitorsAmong(spec.nodes, processes)

  // Afterwards the next honest node receives. If there is none, the next round begins.
  const nextReceiver = processes.findIndex((other, i) => i > turn && other !== null)
  const nextTurn = nextReceiver < 0 ? { round: round + 1, turn: undefined } : { turn: nextReceiver }
  const undelivered = shared.sent.filter((message) => message.to !== to)
  const progressAfter = { ...shared, sent: undelivered, ...nextTurn }

  // Try every choice of late messages, with every choice of the traitors. Many combinations lead to the same state, and
  // only the first of those is offered.
  const offered = new Set<string>()
  const lateAllowed = spec.late - lateSoFar
  for (const { timely, tooLate } of waysToDelay(shared.sent, to, lateAllowed)) {
    for (const received of spec.deliveries({ round, to, traitors, timely, memory, signatures })) {
      const nextState = algorithm.receive(nodeState, round, received)
      const outcome = JSON.stringify([nextState, tooLate.length])
      if (offered.has(outcome)) continue
      offered.add(outcome)

      take(`round ${round}: ${to} hears ${describeDelivery(spec, received, tooLate)}`, {
        process: [turn, nextState],
        shared: { ...progressAfter, late: lateSoFar + tooLate.length },
      })
    }
  }
}

function nodeAt(nodes: readonly NodeId[], index: number): NodeId {
  return present(nodes[index], 'each state belongs to a node')
}

function traitorsAmong<State>(nodes: readonly NodeId[], processes: readonly NodeState<State>[]): NodeId[] {
  return nodes.filter((_, i) => processes[i] === null)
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
      const shared = { round: 1, turn: undefined, sent: [], late: 0, memory: remember(undefined, []) }
      return { processes, shared, messages: [] }
    })
  })
}

function sentBy<State, Message>(
  from: NodeId,
  round: number,
  nodeState: State,
  algorithm: Synchronous<State, Message>,
): Sent<Message>[] {
  return algorithm.send(nodeState, round).map(({ to, message }) => ({ from, to, message }))
}

/**
 * Returns every way to split this round's honest messages to a node into those that arrive in time, and at most
 * `lateMax` that do not. A node ignores a message that misses its round, so the model never delivers a late one.
 */
function waysToDelay<Message>(
  sent: readonly Sent<Message>[],
  to: NodeId,
  lateMax: number,
): { readonly timely: readonly Sent<Message>[]; readonly tooLate: readonly Sent<Message>[] }[] {
  const incoming = sent.filter((message) => message.to === to)
  return subsets(incoming)
    .filter((tooLate) => tooLate.length <= lateMax)
    .map((tooLate) => ({ timely: incoming.filter((message) => !tooLate.includes(message)), tooLate }))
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
