import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import type { Route } from './os/network.ts'
import type { Call, CallMoment } from './timeline/timeline.ts'

/** The fault lasts at most this long after the first reset, so that a client that keeps retrying gets through. */
const resetPeriodMs = 1000

/**
 * The `lost-response` fault: a write takes effect, but its caller does not learn that. The fault waits until the
 * response to a write of the `target` machine arrives there, and resets the connection instead of delivering it.
 *
 * `aimedAt`, if given, is a write that has already begun. Returns the function that removes the fault.
 *
 * It goes through these steps:
 *
 * 1. The target begins a write, and a member applies it. `trackWrites` notes both.
 * 2. Data from a member arrives at the target. `findWriteAnsweredOn` takes it for the response, so the connection is
 *    reset. That write is the `firstVictim`.
 * 3. The responses to other writes are lost too, until the first victim's call has ended, or `resetPeriodMs` have
 *    passed. The fault calls `requestEnd` on both occasions, and the caller ignores the second call.
 */
export function loseResponse(
  target: Machine,
  operator: Operator,
  aimedAt: Call | undefined,
  requestEnd: () => void,
): () => void {
  const { timeline, network, loop } = target.site

  // The target's writes in flight, and for each of them whether a member has applied it yet.
  const writesInFlight = new Map<Call, boolean>()
  if (aimedAt !== undefined) writesInFlight.set(aimedAt, false)
  let firstVictim: Call | undefined

  // The timeline announces when each call has begun, was applied, and has ended.
  const trackWrites = (call: Call, moment: CallMoment): void => {
    if (call.process.host !== target || !call.request.isWrite) return

    if (moment === 'ended') {
      const wasTracked = writesInFlight.delete(call)
      if (wasTracked && call === firstVictim) requestEnd()
    } else {
      writesInFlight.set(call, moment === 'applied')
    }
  }
  timeline.listeners.add(trackWrites)

  // A route is one direction of a connection. The network knows only bytes, so this has to infer which write, if any,
  // the data on a route is the response to.
  const findWriteAnsweredOn = (route: Route): Call | undefined => {
    for (const [call, isApplied] of writesInFlight) {
      // A request may know on which routes its response can arrive. If it does not, any route qualifies.
      if (!call.process.isAlive || call.request.isAnsweredOn?.(route) === false) continue

      if (operator.isMember(route.from)) {
        // A member also sends handshakes and health checks. No data from before the write was applied is the response.
        if (isApplied) return call
      } else {
        // The sender is one of the scenario's own servers. Its data is taken to be the response, unless the write went
        // to the members' store instead. Only such a write has an `effect`.
        const wentToStore = call.effect !== undefined
        if (!wentToStore) return call
      }
    }
    return undefined
  }

  // The network asks this function about all data that arrives anywhere. Returning true resets the connection.
  const stopResets = network.resetOn((route) => {
    // A response arrives on a connection that the target itself has opened.
    const isToTargetAsClient = route.to === target && route.opener === target
    if (!isToTargetAsClient) return false

    const write = findWriteAnsweredOn(route)
    if (write === undefined) return false

    if (firstVictim === undefined) {
      loop.schedule.after(resetPeriodMs, requestEnd)
      firstVictim = write
    }
    return true
  })

  return () => {
    timeline.listeners.delete(trackWrites)
    stopResets()
  }
}
