import type { History } from './history.ts'
import { MalformedHistory } from './history.ts'
import type { Call } from './call.ts'
import type { Model } from './model.ts'

/**
 * Pairs a history's events into calls, in order of invocation. Rejected calls are included. An observation, such as a
 * watch event, becomes an instantaneous call of the client `observer`, or is skipped if there is no `observe` to
 * convert it. Throws `MalformedHistory` if the events do not pair up.
 */
export function callsOf<Operation, Result>(
  history: History<Operation, Result>,
  observe?: Model<Operation, Result, unknown>['observe'],
): Call<Operation, Result>[] {
  const calls: Call<Operation, Result>[] = []
  // For each client, the index in `calls` of its call in flight.
  const inFlight = new Map<string, number>()
  for (const [i, event] of history.events.entries()) {
    const { type, time } = event
    if (type === 'observed') {
      if (observe === undefined) continue
      const observation = observe(event)
      calls.push({ client: observer, ...observation, invoked: time, returned: time, outcome: 'ok' })
      continue
    }

    const { client } = event
    const index = inFlight.get(client)
    if (type === 'invoke') {
      if (index !== undefined)
        throw new MalformedHistory(`event ${i + 1}: ${client} invokes an operation while another one is in flight`)
      inFlight.set(client, calls.length)
      const { operation } = event
      // The outcome counts as unknown until a response says otherwise.
      calls.push({ client, operation, invoked: time, returned: Infinity, outcome: 'unknown', result: undefined })
      continue
    }

    const call = index === undefined ? undefined : calls[index]
    if (index === undefined || call === undefined)
      throw new MalformedHistory(`event ${i + 1}: ${client} gets a response without an invocation`)
    if (time < call.invoked)
      throw new MalformedHistory(`event ${i + 1}: ${client} gets a response earlier than its invocation`)

    inFlight.delete(client)
    if (type === 'ok') calls[index] = { ...call, returned: time, outcome: 'ok', result: event.result }
    else
      calls[index] = { ...call, returned: type === 'rejected' ? time : Infinity, outcome: type, reason: event.reason }
  }
  return calls
}

/** The client name for observations. */
export const observer = 'observer'

/** Returns the calls that may have taken effect, which are all but the rejected ones. */
export function happenedOf<Operation, Result>(
  calls: readonly Call<Operation, Result>[],
): readonly Call<Operation, Result>[] {
  return calls.filter(({ outcome }) => outcome !== 'rejected')
}

/** Lets the model simplify the calls that may have taken effect, with what it learns from all of them together. */
export function prepared<Operation, Result, State>(
  happened: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): readonly Call<Operation, Result>[] {
  return model.prepare?.(happened) ?? happened
}

/**
 * Groups the calls by partition, in order of first appearance. A partition is an independent part of the state, such as
 * one key. A model without partitions has a single one, whose name is empty.
 */
export function partition<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Map<string, Call<Operation, Result>[]> {
  const parts = new Map<string, Call<Operation, Result>[]>()
  for (const call of calls) {
    const name = model.partition?.(call.operation) ?? ''
    const part = parts.get(name)
    if (part === undefined) parts.set(name, [call])
    else part.push(call)
  }
  return parts
}
