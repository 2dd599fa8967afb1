import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import type { Route } from './os/network.ts'
import type { Call, CallMoment } from './timeline/timeline.ts'

/** For how long after the first reset further responses are lost too. A client that retries then gets through. */
const resetsMs = 1000

/**
 * The `lost-response` fault. It resets the connection on which the response to the target's next write arrives. It
 * calls `onLost` when that write has ended, or after `resetsMs`. `aimedAt`, if given, is a write that has already
 * begun. Returns the function that ends the fault.
 */
export function loseResponse(
  target: Machine,
  operator: Operator,
  aimedAt: Call | undefined,
  onLost: () => void,
): () => void {
  const { timeline, network, loop } = target.site

  /** The writes in flight, and whether a member has applied them. */
  const writes = new Map<Call, boolean>()
  if (aimedAt !== undefined) writes.set(aimedAt, false)
  /** The first write whose response was lost. */
  let victim: Call | undefined

  const listener = (call: Call, moment: CallMoment): void => {
    if (call.process.host !== target || !call.request.isWrite) return

    if (moment !== 'ended') writes.set(call, moment === 'applied')
    else if (writes.delete(call) && call === victim) onLost()
  }
  timeline.listeners.add(listener)

  /**
   * The write whose response would be the data that now arrives on this route. Undefined if the data is no response.
   */
  const findWriteOn = (route: Route): Call | undefined => {
    for (const [call, isApplied] of writes) {
      if (!call.process.isAlive || call.request.isAnsweredOn?.(route) === false) continue

      // A member also sends handshakes and health checks, so its data is the response only once the write is applied.
      // Data from any other server is taken to be the response, unless the write went to the members' store.
      const isStoreWrite = call.effect !== undefined
      if (operator.isMember(route.from) ? isApplied : !isStoreWrite) return call
    }
    return undefined
  }

  // This is asked about all data that arrives anywhere. Returning true resets the connection.
  const stop = network.resetOn((route) => {
    if (route.to !== target || route.opener !== target) return false

    const call = findWriteOn(route)
    if (call === undefined) return false

    if (victim === undefined) loop.schedule.after(resetsMs, onLost)
    victim ??= call
    return true
  })

  return () => {
    timeline.listeners.delete(listener)
    stop()
  }
}
