import type { NodeId } from '../../../core/index.ts'
import type { HistoryFold, Output } from '../../actors/system.ts'
import { nothing, type Answer, type Operation } from './messages.ts'

/** How many operations each other client had finished when this one was invoked: they come before it. */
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
  /** Set after a response without an invocation. */
  readonly invalid?: true
}

interface ClientHistory {
  readonly finished: readonly Finished[]
  readonly inFlight?: InFlight
}

/** Part of each state: a state that is reached with two histories must be checked with both. */
export const registerHistory: HistoryFold<RegisterHistory> = {
  initial: { clients: {} },
  record: (history, { node, call, arguments: [first] }: Output) =>
    call === 'invoked' ? invoked(history, node, first as Operation) : answered(history, node, first as Answer),
}

function invoked({ clients }: RegisterHistory, client: NodeId, operation: Operation): RegisterHistory {
  const after: Record<NodeId, number> = {}
  for (const [other, { finished }] of Object.entries(clients))
    if (other !== client && finished.length > 0) after[other] = finished.length
  const own = { finished: clients[client]?.finished ?? [], inFlight: { operation, after } }
  return { clients: { ...clients, [client]: own } }
}

function answered(history: RegisterHistory, client: NodeId, answer: Answer): RegisterHistory {
  const own = history.clients[client]
  if (own?.inFlight === undefined) return { ...history, invalid: true }
  const finished = [...own.finished, { ...own.inFlight, answer }]
  return { ...history, clients: { ...history.clients, [client]: { finished } } }
}

/**
 * Whether some order of the operations explains all responses. An operation in flight may or may not have taken effect.
 */
export function isLinearizable({ clients, invalid }: RegisterHistory): boolean {
  if (invalid === true) return false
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
  return canPlace(
    calls,
    Array.from(calls, () => 0),
    nothing,
  )
}

interface Call {
  readonly put: string | undefined
  readonly seen: string | undefined
  readonly mayBeLeftOut: boolean
  /** For each client, the number of its operations that precede this one. */
  readonly after: readonly number[]
}

/** Whether the remaining operations can be linearized from `value`. `placed` counts each client's placed operations. */
function canPlace(calls: readonly (readonly Call[])[], placed: number[], value: string): boolean {
  let isOver = true
  for (const [client, own] of calls.entries()) {
    const count = placed[client] ?? 0
    const next = own[count]
    if (next === undefined) continue
    if (!next.mayBeLeftOut) isOver = false
    if (next.seen !== undefined && next.seen !== value) continue
    if (next.after.some((before, other) => before > (placed[other] ?? 0))) continue
    placed[client] = count + 1
    const fits = canPlace(calls, placed, next.put ?? value)
    placed[client] = count
    if (fits) return true
  }
  return isOver
}
