import type { History } from './history.ts'
import { MalformedHistory } from './history.ts'
import type { Call } from './call.ts'
import type { Model } from './model.ts'

/** The client name for observations. */
export const observer = 'observer'

/**
 * A history records an invocation and its response as two events. This pairs them into calls, in order of invocation,
 * including the rejected ones. Throws `MalformedHistory` if the events do not pair up.
 *
 * A history may also contain observations, such as watch events. The model's `observe` converts each into an operation
 * and its result, which become an instantaneous call of the client `observer`. Without `observe`, they are skipped.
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
    if (type === 'ok') {
      calls[index] = { ...call, returned: time, outcome: 'ok', result: event.result }
    } else {
      // A call with an unknown outcome may still take effect after the client has given up, so it never ends.
      const returned = type === 'rejected' ? time : Infinity
      calls[index] = { ...call, returned, outcome: type, reason: event.reason }
    }
  }
  return calls
}

/** Returns the calls that may have taken effect, which are all but the rejected ones. */
export function withoutRejected<Operation, Result>(
  calls: readonly Call<Operation, Result>[],
): readonly Call<Operation, Result>[] {
  return calls.filter(({ outcome }) => outcome !== 'rejected')
}

/**
 * Lets the model simplify the calls before they are checked. For example, it may drop a write of unknown outcome whose
 * value no read has returned. `happened` must not include rejected calls.
 */
export function prepareCalls<Operation, Result, State>(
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
