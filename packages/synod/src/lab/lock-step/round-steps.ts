import { present, type NodeId } from '../../core/index.ts'
import type { ModelState, Take } from '../../explorer/index.ts'
import type { Synchronous } from '../../protocols/lock-step/index.ts'
import type { VirtualSignatures } from '../../simulator/index.ts'
import { subsets } from './combinations.ts'
import type { LockStepModel, Sent } from './model-spec.ts'
import { describeDelivery, describeSends, describeTraitors } from './step-texts.ts'

// The steps of one round, in the model of a synchronous (lock-step) broadcast algorithm. First all honest nodes send,
// in a single step. Then they receive, one node per step. A "traitor" is a Byzantine node. It has no state and runs no
// code: the model instead tries all the messages that the traitors could send.

/** The part of a run's state that belongs to no node. */
export interface Progress<Message, Memory> {
  readonly round: number
  /** The index of the node that receives next, or undefined at the start of a round, before anyone has sent. */
  readonly turn: number | undefined
  /** This round's honest messages that have not been delivered yet. */
  readonly sent: readonly Sent<Message>[]
  /** How many honest messages have missed their round so far. That breaks synchrony, and `spec.late` limits it. */
  readonly late: number
  /** The traitors' record of the honest messages so far, on which their own messages can build. */
  readonly memory: Memory
}

/** A node's state, or null for a traitor. */
export type NodeState<State> = State | null

/**
 * One state of the search. `processes` has the state of each node, and `shared` has the `Progress`. The model checker's
 * own network is not used, so its message type is `never`.
 */
export type RunState<State, Message, Memory> = ModelState<NodeState<State>, Progress<Message, Memory>, never>

/** Offers one possible step to the model checker. It takes the step's description, and the parts that change. */
type TakeStep<State, Message, Memory> = Take<NodeState<State>, Progress<Message, Memory>, never>

/** What the steps of one model share. */
interface Setup<State, Message, Memory> {
  /** Describes the algorithm: its nodes, what the traitors remember, and which messages they can send. */
  readonly spec: LockStepModel<State, Message, Memory>
  /** One instance of the algorithm for each node, in the order of the nodes. */
  readonly algorithms: readonly Synchronous<State, Message>[]
  /** Simulated signatures, with which the traitors can sign. */
  readonly signatures: VirtualSignatures
}

/** Offers the step that begins a round, in which all honest nodes send. */
export function offerSending<State, Message, Memory>(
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
export function offerDeliveries<State, Message, Memory>(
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

  // Try every choice of late messages. For each, `spec.deliveries` lists all that the node may receive: the timely
  // messages, plus any that the traitors could add. Many combinations lead to the same state, and only the first of
  // those is offered.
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

export function nodeAt(nodes: readonly NodeId[], index: number): NodeId {
  return present(nodes[index], 'each state belongs to a node')
}

function traitorsAmong<State>(nodes: readonly NodeId[], processes: readonly NodeState<State>[]): NodeId[] {
  return nodes.filter((_, i) => processes[i] === null)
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
