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

/** Returns the empty history, and the function that extends it by each call that a `HostedProtocol` reports. */
export function pastOf(nodes: readonly NodeId[], hasRequests: boolean): HistoryFold<Past> {
  const blank: NodePast = { incarnation: 0, decided: [], inputs: [], waiting: [] }
  return {
    initial: { nodes: Object.fromEntries(nodes.map((id) => [id, blank])), events: [] },
    record: (past, output) => withOutput(past, output, hasRequests),
  }
}

/** Returns the history after one more call of a node to its environment. */
function withOutput(past: Past, { node, call, arguments: callArguments }: Output, hasRequests: boolean): Past {
  const nodePast = present(past.nodes[node], 'every node has a past')
  const { incarnation, decided, waiting } = nodePast
  const time = past.events.length
  const updated = (change: Partial<NodePast>, ...events: HistoryEvent[]): Past => ({
    nodes: { ...past.nodes, [node]: { ...nodePast, ...change } },
    events: [...past.events, ...events],
  })

  if (call === 'started') return updated({ incarnation: incarnation + 1, waiting: [] })

  if (call === 'decide') {
    const [index, term, original] = callArguments as [number, number, Command | undefined]
    // A JSON command is normalized. Any other command, and a no-op, stays as it is.
    const value = original && jsonOf(original)
    const command = value === undefined ? original : jsonCommand(withSortedKeys(value))
    return updated({ decided: [...decided, { index, term, command, incarnation }] })
  }

  if (call === 'respond') {
    const [id, result] = callArguments as [number, unknown]
    // A client that waited before a restart, or has had its response, gets nothing.
    if (!waiting.includes(id)) return past
    return updated(
      { waiting: waiting.filter((other) => other !== id) },
      { type: 'ok', time, client: String(id), result },
    )
  }

  // The remaining call is `asked`: the node has been given an input. An accepted request also begins an operation.
  const [input, isAccepted] = callArguments as [Input, boolean]
  const inputs = [...nodePast.inputs, { ...input, argument: withSortedKeys(input.argument) }]
  if (!hasRequests || input.method !== 'request' || !isAccepted) return updated({ inputs })

  const { id, operation } = input.argument as ClientRequest<Json>
  return updated({ inputs, waiting: [...waiting, id] }, { type: 'invoke', time, client: String(id), operation })
}

/** The model checker does not keep the order of an object's keys, but the invariants compare commands as text. */
function withSortedKeys(value: Json): Json {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withSortedKeys)
  const fields = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return Object.fromEntries(fields.map(([name, field]) => [name, withSortedKeys(field)]))
}

export type ExploredNode = ParticipantNode<unknown> & { readonly up: boolean }

/** The nodes as the simulator's invariants expect them. */
export function participantsOf({ nodes, history }: Situation<unknown, Past>): ExploredNode[] {
  return nodes.map(({ id, up, state, durable }) => {
    const { incarnation, decided, inputs } = present(history.nodes[id], 'every node has a past')
    return { id, up, state, durable, incarnation, decided, inputs }
  })
}
