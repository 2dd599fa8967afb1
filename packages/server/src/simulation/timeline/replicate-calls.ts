import { Calls, Dispatcher, readValue, Replicated } from 'synod/internal/replicate'
import { begin, callText, record, settle } from './recording.ts'
import { sketch } from './sketch.ts'

/** Records the commands and reads of `replicate()` and of its clients in the timeline. */
export function recordReplicateCalls(): void {
  recordMemberCalls()
  recordRemoteCalls()
}

/** The calls that a program makes on its own member. */
function recordMemberCalls(): void {
  // A named command or query goes on to `propose` or `read`, which must not be recorded again.
  let isNested = false

  for (const [name, group] of [
    ['command', 'commands'],
    ['query', 'queries'],
  ] as const) {
    record(Calls.prototype, name, (invocation) => {
      const [handler, input, options, caller] = invocation.values
      const named = { ...invocation, method: `${group}.${String(handler)}`, values: [input, options] }
      // Other callers are remote clients, whose calls are recorded in their own process.
      const call = caller === 'member' ? begin(named, { isWrite: name === 'command' }) : undefined

      isNested = true
      const promise = invocation.proceed()
      isNested = false

      return call === undefined ? promise : settle(call, promise, sketch)
    })
  }

  for (const name of ['propose', 'read', 'addMember', 'promoteMember', 'removeMember', 'transferLeadership'] as const) {
    record(Replicated.prototype, name, (invocation) => {
      if (isNested) return invocation.proceed()

      const call = begin(invocation, { isWrite: name !== 'read' })
      return settle(call, invocation.proceed(), sketch)
    })
  }
}

/** The calls of a client from `connect()`. They report their outcome through callbacks, which are wrapped. */
function recordRemoteCalls(): void {
  record(Dispatcher.prototype, 'start', ({ values, site, process, proceed }) => {
    const [intent, input, resolve, reject] = values as Parameters<Dispatcher['start']>
    // Only commands and queries are recorded.
    if (intent.type === 'position') return proceed()

    const isWrite = intent.type === 'command'
    const method = `${isWrite ? 'commands' : 'queries'}.${intent.name}`
    const options = isWrite && intent.key !== undefined ? { key: intent.key } : undefined
    const call = site.timeline.call(process, {
      method,
      isWrite,
      text: () => callText(method, [readValue(input), options])(),
    })

    const resolved: typeof resolve = (result) => {
      call.returned(sketch(result))
      resolve(result)
    }
    const rejected: typeof reject = (error) => {
      call.failed(error)
      reject(error)
    }

    // Replace the third and fourth arguments, `resolve` and `reject`.
    values.splice(2, 2, resolved, rejected)
    return proceed()
  })
}
