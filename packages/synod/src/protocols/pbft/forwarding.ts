import { isOrdered, orderedRequestNumbers } from './ordering.ts'
import type { PbftContext } from './pbft-context.ts'
import { pausePipeline, queueOf } from './pipelining.ts'
import { primaryOf } from './quorums.ts'
import { graceIntervals, mayResend, resendRequest, transferIntervals, distanceIntervals } from './slow-links.ts'
import type { Waiting } from './state.ts'

// A backup replaces a primary that leaves a request waiting. But a faulty member could send its request to the backups
// only, to get an honest primary replaced. A backup therefore forwards a late request to the primary (§4.1 of the PBFT
// paper), and blames the primary only for the time since then, or since it saw the request ordered.
//
// `state.waiting` has one unexecuted request for each member, with three ages. All are counted in status intervals, the
// period of the replica's main timer:
// - `age` counts from the request's arrival, or from the start of the view if that is later.
// - `ageOfOrigin` is the same, but for our own request it includes the time that it was queued behind earlier ones.
// - `ageAtPrimary` counts from when the primary is known to have the request, and is undefined until then.

/**
 * A request is late at this age, in status intervals. It may arrive just before an interval ends, so an age of 1 does
 * not show that it has waited.
 */
const lateAge = 2

/** Called each status interval. Ages the waiting requests, and sends the late ones again. */
export function forwardLateRequests(pbft: PbftContext): void {
  const { state, env, options } = pbft
  const isPrimary = primaryOf(state, state.view) === env.self

  for (const [origin, waiting] of Object.entries(state.waiting)) {
    waiting.age++
    waiting.ageOfOrigin++

    let primaryHasIt = isPrimary || isOrdered(state, waiting.request)
    // Old versions timed a request even if nobody had forwarded it, and took a member's only ordered request to be the
    // waiting one. The simulator sets this option to replay the runs that those versions recorded.
    if (options.blamesUnforwarded === true) {
      primaryHasIt ||= orderedRequestNumbers(state, origin).length === 1
      waiting.ageAtPrimary = waiting.ageOfOrigin - 1
    }
    if (primaryHasIt) waiting.ageAtPrimary ??= 0

    if (origin === env.self) resendOwnIfLate(pbft, waiting)
    else if (!primaryHasIt) forwardIfLate(pbft, waiting)

    if (waiting.ageAtPrimary !== undefined) waiting.ageAtPrimary++
  }
}

/** Forwards another member's request to the primary, unless the replicas' distance explains its delay. */
function forwardIfLate(pbft: PbftContext, waiting: Waiting): void {
  if (waiting.ageOfOrigin >= lateAge + distanceIntervals(pbft, waiting.request)) sendToPrimary(pbft, waiting)
}

/** Resends our own request to all replicas, unless its size and the replicas' distance explain its delay. */
function resendOwnIfLate(pbft: PbftContext, waiting: Waiting): void {
  const { state, env } = pbft
  const explainedDelay = transferIntervals(pbft, waiting.request) + distanceIntervals(pbft, waiting.request)
  if (waiting.ageOfOrigin < lateAge + explainedDelay) return

  const primary = primaryOf(state, state.view)
  const others = state.replicas.filter((id) => id !== env.self)
  for (const id of others) {
    if (id === primary) sendToPrimary(pbft, waiting)
    else resendRequest(pbft, id, waiting.request)
  }

  // We may have sent more requests behind this one ("pipelining"). Resend them too, each with the number of the request
  // that it comes `after`. Then return to one request at a time, so that the backups can time each one.
  for (const { request, after } of queueOf(state, env.self))
    for (const id of others) resendRequest(pbft, id, { ...request, after })
  pausePipeline(pbft)
}

/**
 * Sends a waiting request to the primary, and starts to count `ageAtPrimary`.
 *
 * `mayResend` refuses a large request while the link is busy. A faulty primary could keep the link busy forever, and
 * would then never be blamed. So the first copy of a late request is sent even over a busy link.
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
  return age >= lateAge + graceIntervals(pbft, request)
}

/** Whether the request is late, and has also had the time to reach the primary. The view-change timer may then start. */
export function isOverdue(pbft: PbftContext, waiting: Waiting): boolean {
  const { ageAtPrimary = 0, request } = waiting
  return isLate(pbft, waiting) && ageAtPrimary > graceIntervals(pbft, request)
}
