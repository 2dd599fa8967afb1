import { present, type Command, type NodeId } from '../../../core/index.ts'
import type { HistoryFold, Output, Situation } from '../../../explorer/index.ts'
import type { HistoryEvent } from '../../../history/index.ts'
import { jsonCommand, jsonOf } from '../../../simulator/index.ts'
import type { ClientRequest, Input, Json, ParticipantNode } from '../../../simulator/index.ts'

/**
 * What one node has done so far: how often it was started (`incarnation`), what it decided, and which inputs it got.
 */
type NodePast = Pick<ParticipantNode<unknown>, 'incarnation' | 'decided' | 'inputs'> & {
  /** The IDs of the requests whose clients are waiting at this node. */
  readonly waiting: readonly number[]
}

/**
 * The history that the model checker keeps with each state of a user's protocol. It has the facts about a run that the
 * simulator's invariants read, and that a node's state does not hold.
 */
export interface Past {
  readonly nodes: Readonly<Record<NodeId, NodePast>>
  /** The clients' requests and responses, for the linearizability check. An event's time is its position. */
  readonly events: readonly HistoryEvent[]
}

/**
 * Returns the empty history, and the function that extends it. A node calls that function indirectly, whenever it
 * reports to its environment that it has started, decided, responded, or been given an input. `hasRequests` is true if
 * the protocol serves client requests, which are then recorded in `events`.
 */
export function pastOf(nodes: readonly NodeId[], hasRequests: boolean): HistoryFold<Past> {
  const blank: NodePast = { incarnation: 0, decided: [], inputs: [], waiting: [] }
  return {
    initial: { nodes: Object.fromEntries(nodes.map((id) => [id, blank])), events: [] },
    record: (past, output) => withOutput(past, output, hasRequests),
  }
}

/** Returns the history after one more call of a node to its environment. */
function withOutput(past: Past, { node, call, arguments: callArguments }: Output, hasRequests: boolean): Past {
  if (call === 'started') return withStart(past, node)
  if (call === 'decide') return withDecision(past, node, callArguments as DecideArguments)
  if (call === 'respond') return withResponse(past, node, callArguments as RespondArguments)
  // The only other call that is recorded is `asked`.
  return withInput(past, node, callArguments as AskedArguments, hasRequests)
}

type DecideArguments = [index: number, term: number, command: Command | undefined]
type RespondArguments = [id: number, result: unknown]
type AskedArguments = [input: Input, isAccepted: boolean]

function withStart(past: Past, node: NodeId): Past {
  const { incarnation } = nodePastOf(past, node)
  // A restart breaks the connections of the clients that were waiting at the node.
  return updated(past, node, { incarnation: incarnation + 1, waiting: [] })
}

function withDecision(past: Past, node: NodeId, [index, term, original]: DecideArguments): Past {
  const { incarnation, decided } = nodePastOf(past, node)

  // A command that holds JSON is encoded again with sorted keys. Any other command stays as it is, and so does a no-op,
  // whose command is undefined.
  const value = original && jsonOf(original)
  const command = value === undefined ? original : jsonCommand(withSortedKeys(value))
  return updated(past, node, { decided: [...decided, { index, term, command, incarnation }] })
}

function withResponse(past: Past, node: NodeId, [id, result]: RespondArguments): Past {
  const { waiting } = nodePastOf(past, node)
  // A response reaches nobody if its client has had one already, or lost its connection in a restart.
  if (!waiting.includes(id)) return past

  const response: HistoryEvent = { type: 'ok', time: past.events.length, client: String(id), result }
  return updated(past, node, { waiting: waiting.filter((other) => other !== id) }, response)
}

function withInput(past: Past, node: NodeId, [input, isAccepted]: AskedArguments, hasRequests: boolean): Past {
  const { inputs: earlierInputs, waiting } = nodePastOf(past, node)
  const inputs = [...earlierInputs, { ...input, argument: withSortedKeys(input.argument) }]

  const isAcceptedRequest = hasRequests && input.method === 'request' && isAccepted
  if (!isAcceptedRequest) return updated(past, node, { inputs })

  // The request's client now waits for a response. Each request counts as a client of its own.
  const { id, operation } = input.argument as ClientRequest<Json>
  const invocation: HistoryEvent = { type: 'invoke', time: past.events.length, client: String(id), operation }
  return updated(past, node, { inputs, waiting: [...waiting, id] }, invocation)
}

function nodePastOf(past: Past, node: NodeId): NodePast {
  return present(past.nodes[node], 'every node has a past')
}

/** Returns a copy of the history, with a change to one node's past, and with any further events. */
function updated(past: Past, node: NodeId, change: Partial<NodePast>, ...events: HistoryEvent[]): Past {
  return {
    nodes: { ...past.nodes, [node]: { ...nodePastOf(past, node), ...change } },
    events: [...past.events, ...events],
  }
}

/**
 * Returns a copy in which the keys of every object are sorted. The model checker does not preserve the order of keys,
 * but the invariants compare commands as text. Without sorting, they could take two equal commands for different ones.
 */
function withSortedKeys(value: Json): Json {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withSortedKeys)
  const fields = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return Object.fromEntries(fields.map(([name, field]) => [name, withSortedKeys(field)]))
}

/** A node as the simulator's invariants expect it, and whether it is running. */
export type ExploredNode = ParticipantNode<unknown> & { readonly up: boolean }

/** Combines the nodes of one state of the search with their history, for the simulator's invariants. */
export function participantsOf({ nodes, history }: Situation<unknown, Past>): ExploredNode[] {
  return nodes.map(({ id, up, state, durable }) => {
    const { incarnation, decided, inputs } = nodePastOf(history, id)
    return { id, up, state, durable, incarnation, decided, inputs }
  })
}
