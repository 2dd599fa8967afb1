import { present, type NodeId } from '../../core/index.ts'
import { ModelSpace, type Model, type ModelState } from '../../explorer/index.ts'
import type {
  FinalProperty,
  Finished,
  Incoming,
  SigningEnvironment,
  Synchronous,
  Value,
} from '../../protocols/lock-step/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'

// The model checker runs the rounds directly, without timers. In each round, all honest nodes send first. Each then
// receives its honest messages, together with any messages from the traitors, which have seen all traffic by then.

/** A message from an honest node. */
export interface Sent<Message> extends Incoming<Message> {
  readonly to: NodeId
}

/** The traitors' knowledge when they choose their messages to a node. */
export interface TraitorView<Message, Memory> {
  readonly round: number
  readonly to: NodeId
  readonly traitors: readonly NodeId[]
  /** The honest messages that reach this node in time in this round. */
  readonly timely: readonly Incoming<Message>[]
  readonly memory: Memory
  readonly signatures: VirtualSignatures
}

/** Describes a synchronous algorithm to the model checker. `Memory` is the traitors' record of all honest messages. */
export interface LockStepModel<State, Message, Memory> {
  readonly nodes: readonly NodeId[]
  readonly sender: NodeId
  readonly make: (env: SigningEnvironment) => Synchronous<State, Message>
  /** The sets of traitors to try. */
  readonly traitors: readonly (readonly NodeId[])[]
  /** The inputs to try if the sender is honest. */
  readonly values: readonly Value[]
  /** The maximum number of honest messages that arrive after their round. */
  readonly late: number
  /** Enumerates the message lists that a node may receive in a round. Each includes `timely`. */
  readonly deliveries: (view: TraitorView<Message, Memory>) => Iterable<readonly Incoming<Message>[]>
  readonly remember: (memory: Memory | undefined, sent: readonly Sent<Message>[]) => Memory
  readonly properties: readonly FinalProperty<State>[]
  readonly describeMessage: (message: Message) => string
}

/** The progress of a run. */
interface Progress<Message, Memory> {
  readonly round: number
  /** The index of the next receiver, or undefined at the start of a round. */
  readonly turn: number | undefined
  /** This round's honest messages that have not been delivered yet. */
  readonly sent: readonly Sent<Message>[]
  /** The number of late messages so far. */
  readonly late: number
  readonly memory: Memory
}

/** A node's state, or null for a traitor. */
type NodeState<State> = State | null

type RunState<State, Message, Memory> = ModelState<NodeState<State>, Progress<Message, Memory>, never>

/** A specification of a synchronous algorithm: the production class, combined with every possible traitor behavior. */
export function lockStepModel<State, Message, Memory>(
  parts: LockStepModel<State, Message, Memory>,
): Model<NodeState<State>, Progress<Message, Memory>, never> {
  const { nodes, properties } = parts
  const signatures = new VirtualSignatures()
  const algorithms = nodes.map((self) => parts.make({ self, ...signatures.port(self) }))
  const rounds = present(algorithms[0], 'there is a node').rounds
  return {
    initial: initialStates(parts, algorithms),
    names: nodes,
    actions({ processes, shared }, take) {
      const { round, turn, late } = shared
      if (round > rounds) return
      const next = processes.findIndex((nodeState, i) => i > (turn ?? -1) && nodeState !== null)
      if (turn === undefined) {
        const sent = processes.flatMap((nodeState, i) =>
          nodeState === null
            ? []
            : sentBy(nodes[i] ?? '', round, nodeState, present(algorithms[i], 'each node has an algorithm')),
        )
        const memory = parts.remember(shared.memory, sent)
        const liars = nodes.filter((_, i) => processes[i] === null)
        const cast = round > 1 ? '' : `${liars.length === 0 ? 'no traitor' : `traitors: ${liars.join(', ')}`}; `
        const action = `round ${round}: ${cast}${describeSends(parts, sent)}`
        return take(action, { shared: { ...shared, turn: next, sent, memory } })
      }
      const to = nodes[turn] ?? ''
      const nodeState = present(processes[turn] ?? undefined, 'an honest node has a state')
      const algorithm = present(algorithms[turn], 'each node has an algorithm')
      const traitors = nodes.filter((_, i) => processes[i] === null)
      const sent = shared.sent.filter((one) => one.to !== to)
      const after = { ...shared, sent, ...(next < 0 ? { round: round + 1, turn: undefined } : { turn: next }) }
      const seen = new Set<string>()
      for (const { timely, lost } of inTime(shared.sent, to, parts.late - late)) {
        for (const heard of parts.deliveries({ round, to, traitors, timely, memory: shared.memory, signatures })) {
          const process = algorithm.receive(nodeState, round, heard)
          const key = JSON.stringify([process, lost.length])
          if (seen.has(key)) continue
          seen.add(key)
          take(`round ${round}: ${to} hears ${describeDelivery(parts, heard, lost)}`, {
            process: [turn, process],
            shared: { ...after, late: late + lost.length },
          })
        }
      }
    },
    properties: [
      ...properties.map(({ name, broken }) => ({
        kind: 'always' as const,
        name,
        broken: (state: RunState<State, Message, Memory>) =>
          state.shared.round > rounds ? broken(finished(nodes, algorithms, state)) : undefined,
      })),
      { kind: 'sometimes', name: 'all honest nodes have decided', seen: ({ shared }) => shared.round > rounds },
    ],
  }
}

function finished<State, Message, Memory>(
  nodes: readonly NodeId[],
  algorithms: readonly Synchronous<State, Message>[],
  { processes }: RunState<State, Message, Memory>,
): Finished<State>[] {
  return algorithms.flatMap((algorithm, i) => {
    const state = processes[i] ?? null
    return state === null ? [] : [{ id: nodes[i] ?? '', state, decision: algorithm.decision(state) }]
  })
}

function initialStates<State, Message, Memory>(
  { nodes, sender, traitors, values, remember }: LockStepModel<State, Message, Memory>,
  algorithms: readonly Synchronous<State, Message>[],
): RunState<State, Message, Memory>[] {
  return traitors.flatMap((faulty) =>
    (faulty.includes(sender) ? [undefined] : values).map((value) => ({
      processes: algorithms.map((algorithm, i) =>
        faulty.includes(nodes[i] ?? '') ? null : algorithm.initial(nodes[i] === sender ? value : undefined),
      ),
      shared: { round: 1, turn: undefined, sent: [], late: 0, memory: remember(undefined, []) },
      messages: [],
    })),
  )
}

function sentBy<State, Message>(
  from: NodeId,
  round: number,
  nodeState: State,
  algorithm: Synchronous<State, Message>,
): Sent<Message>[] {
  return algorithm.send(nodeState, round).map(({ to, message }) => ({ from, to, message }))
}

/** The honest messages to a node in this round, for each way of delaying up to the allowed number of them. */
function inTime<Message>(
  sent: readonly Sent<Message>[],
  to: NodeId,
  most: number,
): { readonly timely: readonly Sent<Message>[]; readonly lost: readonly Sent<Message>[] }[] {
  const all = sent.filter((one) => one.to === to)
  return subsets(all)
    .filter((lost) => lost.length <= most)
    .map((lost) => ({ timely: all.filter((one) => !lost.includes(one)), lost }))
}

/** All subsets, the empty one first. */
export function subsets<T>(items: readonly T[]): T[][] {
  const all: T[][] = [[]]
  for (const item of items) all.push(...all.map((some) => some.concat(item)))
  return all
}

/** All ways to choose one item from each list. */
export function choices<T>(lists: readonly (readonly T[])[]): T[][] {
  return lists.reduce<T[][]>((all, list) => all.flatMap((some) => list.map((item) => [...some, item])), [[]])
}

type Describes<Message> = Pick<LockStepModel<unknown, Message, unknown>, 'describeMessage'>

function describeSends<Message>({ describeMessage }: Describes<Message>, sent: readonly Sent<Message>[]): string {
  if (sent.length === 0) return 'no honest node sends anything'
  const receivers = new Map<string, NodeId[]>()
  for (const { from, to, message } of sent) {
    const text = `${from} sends ${describeMessage(message)}`
    receivers.set(text, [...(receivers.get(text) ?? []), to])
  }
  return [...receivers].map(([text, to]) => `${text} to ${to.join(', ')}`).join('; ')
}

function describeDelivery<Message>(
  { describeMessage }: Describes<Message>,
  heard: readonly Incoming<Message>[],
  lost: readonly Incoming<Message>[],
): string {
  const texts = (some: readonly Incoming<Message>[]): string =>
    some.length === 0 ? 'nothing' : some.map(({ message }) => describeMessage(message)).join(', ')
  return texts(heard) + (lost.length === 0 ? '' : `; too late comes ${texts(lost)}`)
}

/** A state space that also lists what the model leaves out. */
export class LockStepSpace<State, Message, Memory> extends ModelSpace<
  NodeState<State>,
  Progress<Message, Memory>,
  never
> {
  constructor(parts: LockStepModel<State, Message, Memory>) {
    super(lockStepModel(parts))
  }

  override leftOut(): readonly string[] {
    return ['timers: the rounds are given']
  }
}
