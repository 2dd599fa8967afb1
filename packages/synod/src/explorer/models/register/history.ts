// Records the operations of a register model's clients as part of each state, and checks that they are linearizable.

import type { NodeId } from '../../../core/index.ts'
import type { HistoryFold, Output } from '../../actors/system.ts'
import { nothing, type Answer, type Operation } from './messages.ts'

/**
 * For each other client, how many operations it had finished when an operation was invoked. For example, `{ c: 1 }`
 * means that the first operation of client c must take effect before this one.
 */
type After = Readonly<Record<NodeId, number>>

interface InFlight {
  readonly operation: Operation
  readonly after: After
}

interface Finished extends InFlight {
  readonly answer: Answer
}

/** The clients' history. It has no times, only which operations had finished before others began. */
export interface RegisterHistory {
  readonly clients: Readonly<Record<NodeId, ClientHistory>>
  /** Set if a client has recorded a response without an invocation. Such a history is not linearizable. */
  readonly invalid?: true
}

interface ClientHistory {
  readonly finished: readonly Finished[]
  readonly inFlight?: InFlight
}

/**
 * Builds the history from the clients' calls of `invoked` and `answered`. It is part of each state, because a state
 * that is reached with two histories must be checked with both.
 */
export const registerHistory: HistoryFold<RegisterHistory> = {
  initial: { clients: {} },
  record: (history, { node, call, arguments: [argument] }: Output) =>
    call === 'invoked'
      ? withInvocation(history, node, argument as Operation)
      : withAnswer(history, node, argument as Answer),
}

function withInvocation({ clients }: RegisterHistory, client: NodeId, operation: Operation): RegisterHistory {
  const after: Record<NodeId, number> = {}
  for (const [other, { finished }] of Object.entries(clients))
    if (other !== client && finished.length > 0) after[other] = finished.length

  const ofClient = { finished: clients[client]?.finished ?? [], inFlight: { operation, after } }
  return { clients: { ...clients, [client]: ofClient } }
}

function withAnswer(history: RegisterHistory, client: NodeId, answer: Answer): RegisterHistory {
  const ofClient = history.clients[client]
  if (ofClient?.inFlight === undefined) return { ...history, invalid: true }

  const finished = [...ofClient.finished, { ...ofClient.inFlight, answer }]
  return { ...history, clients: { ...history.clients, [client]: { finished } } }
}

/**
 * Whether some order of the operations explains all responses. An operation in flight may or may not have taken effect.
 */
export function isLinearizable({ clients, invalid }: RegisterHistory): boolean {
  if (invalid === true) return false

  // The search refers to clients by their index in `ids`.
  const ids = Object.keys(clients)
  const calls = ids.map((id): Call[] => {
    const { finished = [], inFlight } = clients[id] ?? {}
    const all: readonly (InFlight & Partial<Finished>)[] = inFlight === undefined ? finished : [...finished, inFlight]
    return all.map(({ operation, answer, after }) => ({
      put: operation.put,
      seen: answer?.value,
      mayBeLeftOut: answer === undefined,
      after: ids.map((other) => after[other] ?? 0),
    }))
  })

  const placed = calls.map(() => 0)
  return canPlace(calls, placed, nothing)
}

/** An operation, prepared for the search. */
interface Call {
  /** The value that a put writes. Undefined for a get. */
  readonly put: string | undefined
  /** The value that a get has returned. Undefined for a put, and for a get that is still in flight. */
  readonly seen: string | undefined
  /** True for an operation in flight, which may never take effect. */
  readonly mayBeLeftOut: boolean
  /** For each client, this operation comes after that many of the client's operations. */
  readonly after: readonly number[]
}

/**
 * Whether the remaining operations can be put in an order that starts with the register holding `value`. `calls` lists
 * each client's operations, and `placed` counts those of each client that are already in the order.
 */
function canPlace(calls: readonly (readonly Call[])[], placed: number[], value: string): boolean {
  // The order is complete as it is if only operations in flight remain.
  let isComplete = true
  for (const [client, ofClient] of calls.entries()) {
    const count = placed[client] ?? 0
    const next = ofClient[count]
    if (next === undefined) continue
    if (!next.mayBeLeftOut) isComplete = false

    const readsOtherValue = next.seen !== undefined && next.seen !== value
    if (readsOtherValue) continue
    const hasUnplacedPredecessor = next.after.some((needed, other) => needed > (placed[other] ?? 0))
    if (hasUnplacedPredecessor) continue

    // Try this operation next, and undo that afterwards.
    placed[client] = count + 1
    const fits = canPlace(calls, placed, next.put ?? value)
    placed[client] = count
    if (fits) return true
  }
  return isComplete
}
