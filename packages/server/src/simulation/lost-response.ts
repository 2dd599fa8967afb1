import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import type { Call, CallMoment } from './timeline/timeline.ts'

/** A client that retries by itself gets through after this long. */
const resetsMs = 1000

/**
 * Resets the connection on which the response to the target's next write arrives, and then calls `lost`. `aimedAt` is a
 * write that has already begun. Returns the function that ends the fault.
 */
export function loseResponse(
  target: Machine,
  operator: Operator,
  aimedAt: Call | undefined,
  lost: () => void,
): () => void {
  const { timeline, network, loop } = target.site
  /** The writes in flight, and whether a member has applied them. */
  const writes = new Map<Call, boolean>(aimedAt === undefined ? [] : [[aimedAt, false]])
  let victim: Call | undefined
  const listener = (call: Call, moment: CallMoment): void => {
    if (call.process.host !== target || !call.request.isWrite) return
    if (moment !== 'ended') writes.set(call, moment === 'applied')
    else if (writes.delete(call) && call === victim) lost()
  }
  timeline.listeners.add(listener)
  const stop = network.resetOn((route) => {
    const { from, to, opener } = route
    if (to !== target || opener !== target) return false
    // A member also sends handshakes and health checks. Data from any other server is taken to be the response.
    const [call] =
      [...writes].find(
        ([one, isApplied]) =>
          one.process.isAlive &&
          one.request.isAnsweredOn?.(route) !== false &&
          (operator.isMember(from) ? isApplied : one.effect === undefined),
      ) ?? []
    if (call === undefined) return false
    if (victim === undefined) loop.schedule.after(resetsMs, lost)
    victim ??= call
    return true
  })
  return () => {
    timeline.listeners.delete(listener)
    stop()
  }
}
