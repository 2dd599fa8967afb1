import { isOrdered, orderedOf } from './ordering.ts'
import type { PbftContext } from './pbft-context.ts'
import { pausePipeline, queueOf } from './pipelining.ts'
import { primaryOf } from './quorums.ts'
import { graceIntervals, mayResend, resendRequest, transferIntervals, transitIntervals } from './slow-links.ts'
import type { Waiting } from './state.ts'

// §4.1: a faulty member may withhold its request from the primary. A backup therefore holds a request against the
// primary only after it has sent it there, or has seen it ordered. `Waiting.ageAtPrimary` counts from that moment, and
// both the view-change timer and `pace.ts` depend on it.

/**
 * A request is late at this age, in status intervals. It may arrive just before an interval ends, so an age of 1 does
 * not show that it has waited.
 */
const lateIntervals = 2

/** Called each status interval. Ages the waiting requests, and sends the late ones again. */
export function forwardLateRequests(pbft: PbftContext): void {
  const { state, env, options } = pbft
  const isPrimary = primaryOf(state, state.view) === env.self

  for (const [origin, waiting] of Object.entries(state.waiting)) {
    waiting.age++
    waiting.ageOfOrigin++

    let primaryHasIt = isPrimary || isOrdered(state, waiting.request)
    // Only the simulator sets this option, to replay old files. It times a request even if nobody has forwarded it.
    if (options.blamesUnforwarded === true) {
      primaryHasIt ||= orderedOf(state, origin).length === 1
      waiting.ageAtPrimary = waiting.ageOfOrigin - 1
    }
    if (primaryHasIt) waiting.ageAtPrimary ??= 0

    if (origin === env.self) resendOwnIfLate(pbft, waiting)
    else if (!primaryHasIt && waiting.ageOfOrigin >= lateIntervals + transitIntervals(pbft, waiting.request))
      sendToPrimary(pbft, waiting)

    if (waiting.ageAtPrimary !== undefined) waiting.ageAtPrimary++
  }
}

/** Resends our own requests to all replicas, until they are executed. */
function resendOwnIfLate(pbft: PbftContext, waiting: Waiting): void {
  const { state, env } = pbft
  const travelIntervals = transferIntervals(pbft, waiting.request) + transitIntervals(pbft, waiting.request)
  if (waiting.ageOfOrigin < lateIntervals + travelIntervals) return

  const primary = primaryOf(state, state.view)
  const others = state.replicas.filter((id) => id !== env.self)
  for (const id of others) {
    if (id === primary) sendToPrimary(pbft, waiting)
    else resendRequest(pbft, id, waiting.request)
  }

  // Resend the requests that we have pipelined behind it too. Each names its predecessor in `after`.
  for (const { request, after } of queueOf(state, env.self))
    for (const id of others) resendRequest(pbft, id, { ...request, after })
  pausePipeline(pbft)
}

/**
 * Sends a waiting request to the primary, and starts to count `ageAtPrimary`. A large request is normally sent only
 * when the link is idle. Once it is late, though, its first copy is sent regardless: a faulty primary could otherwise
 * keep the link busy, so that the view-change timer would never start.
 */
function sendToPrimary(pbft: PbftContext, waiting: Waiting): void {
  const { state, env } = pbft
  const primary = primaryOf(state, state.view)
  const isFirstCopyDue = waiting.ageAtPrimary === undefined && isLate(pbft, waiting)
  if (!isFirstCopyDue && !mayResend(pbft, primary, waiting.request)) return

  env.sendAhead(primary, waiting.request)
  waiting.ageAtPrimary ??= 0
}

/** Whether the request has waited for longer than its size and the replicas' distance explain. */
function isLate(pbft: PbftContext, { age, request }: Waiting): boolean {
  return age >= lateIntervals + graceIntervals(pbft, request)
}

/** Whether the request is late, and has also had the time to reach the primary. The view-change timer may then start. */
export function isOverdue(pbft: PbftContext, waiting: Waiting): boolean {
  const { ageAtPrimary = 0, request } = waiting
  return isLate(pbft, waiting) && ageAtPrimary > graceIntervals(pbft, request)
}
