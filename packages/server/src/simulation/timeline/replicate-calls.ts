import { Calls, Dispatcher, readValue, Replicated } from 'synod/internal/replicate'
import { begin, callText, record, settle } from './recording.ts'
import type { Invocation } from './recording.ts'
import { sketch } from './sketch.ts'
import type { Call } from './timeline.ts'

/**
 * Records the commands and reads of `replicate()`, Synod's library for replicated state machines, in the simulation's
 * timeline, which is the list of events that a failed simulation prints. It uses these helpers:
 *
 * - `record` wraps a method, so that each call goes to a callback as an `Invocation`. That has the call's arguments
 *   (`values`), and a function that runs the original method (`proceed`).
 * - `begin` adds a call to the timeline, and `settle` adds its outcome once its promise has settled.
 * - `sketch` copies a value, so that it can be printed later as it is now.
 */
export function recordReplicateCalls(): void {
  recordMemberCalls()
  recordRemoteCalls()
}

/**
 * Records the calls that a program makes on the member in its own process. There are two levels. A named call, such as
 * `commands.add(1)`, goes through `Calls`, which in turn calls `propose` or `read` on `Replicated`. A program may also
 * call those directly. Either way, the call must be recorded only once.
 */
function recordMemberCalls(): void {
  let isInsideNamedCall = false

  for (const name of ['command', 'query'] as const) {
    record(Calls.prototype, name, (invocation) => {
      const call = beginNamedCall(invocation, name)

      // The inner call happens synchronously, so a flag is enough to recognize it.
      isInsideNamedCall = true
      const promise = invocation.proceed()
      isInsideNamedCall = false

      return call === undefined ? promise : settle(call, promise, sketch)
    })
  }

  for (const name of ['propose', 'read', 'addMember', 'promoteMember', 'removeMember', 'transferLeadership'] as const) {
    record(Replicated.prototype, name, (invocation) => {
      if (isInsideNamedCall) return invocation.proceed()

      const call = begin(invocation, { isWrite: name !== 'read' })
      return settle(call, invocation.proceed(), sketch)
    })
  }
}

/**
 * Adds a named call to the timeline as the program has written it: `command('add', 1)` is shown as `commands.add(1)`.
 * Returns undefined if the call comes from a remote client, which records it in its own process.
 */
function beginNamedCall(invocation: Invocation<unknown>, kind: 'command' | 'query'): Call | undefined {
  const [handlerName, input, options, caller] = invocation.values
  const isFromRemoteClient = caller !== 'member'
  if (isFromRemoteClient) return undefined

  const isWrite = kind === 'command'
  const method = `${isWrite ? 'commands' : 'queries'}.${String(handlerName)}`
  return begin({ ...invocation, method, values: [input, options] }, { isWrite })
}

/**
 * Records the calls of a remote client from `connect()`. Each goes through `Dispatcher.start`, which reports the
 * outcome to two callbacks rather than through a promise. So we wrap those callbacks.
 */
function recordRemoteCalls(): void {
  record(Dispatcher.prototype, 'start', ({ values, site, process, proceed }) => {
    // `intent` says what kind of call this is, and `input` is its argument, already encoded.
    const [intent, input, resolve, reject] = values as Parameters<Dispatcher['start']>
    // A `position` call is internal: a subscription makes it to ask for the position of the newest event.
    const isCommandOrQuery = intent.type !== 'position'
    if (!isCommandOrQuery) return proceed()

    const isWrite = intent.type === 'command'
    const method = `${isWrite ? 'commands' : 'queries'}.${intent.name}`
    const options = isWrite && intent.key !== undefined ? { key: intent.key } : undefined
    // This does what `begin` does, but decodes the input only if the timeline is printed.
    const call = site.timeline.call(process, {
      method,
      isWrite,
      text: () => callText(method, [readValue(input), options])(),
    })

    const recordAndResolve: typeof resolve = (result) => {
      call.returned(sketch(result))
      resolve(result)
    }
    const recordAndReject: typeof reject = (error) => {
      call.failed(error)
      reject(error)
    }

    // `proceed` reads its arguments from `values`. Replace the third and fourth, `resolve` and `reject`.
    values.splice(2, 2, recordAndResolve, recordAndReject)
    return proceed()
  })
}
