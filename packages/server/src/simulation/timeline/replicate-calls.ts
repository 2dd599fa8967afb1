import { Calls, Dispatcher, readValue, Replicated } from 'synod/internal/replicate'
import { begin, callText, record, settle } from './recording.ts'
import { sketch } from './sketch.ts'

/**
 * Records the commands and reads of `replicate()`, Synod's library for replicated state machines, in the simulation's
 * timeline. `record` wraps a method, `begin` adds a call to the timeline, and `settle` records that call's outcome.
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

  const namedCalls = [
    { name: 'command', prefix: 'commands' },
    { name: 'query', prefix: 'queries' },
  ] as const
  for (const { name, prefix } of namedCalls) {
    record(Calls.prototype, name, (invocation) => {
      const [handlerName, input, options, caller] = invocation.values
      const asWritten = { ...invocation, method: `${prefix}.${String(handlerName)}`, values: [input, options] }
      // Any other caller than 'member' is a remote client, whose call is recorded in its own process.
      const call = caller === 'member' ? begin(asWritten, { isWrite: name === 'command' }) : undefined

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
