import { isOrdered, orderedRequestNumbers } from './ordering.ts'
import type { PbftContext } from './pbft-context.ts'
import { pausePipeline, queueOf } from './pipelining.ts'
import { primaryOf } from './quorums.ts'
import { graceIntervals, mayResend, resendRequest, transferIntervals, distanceIntervals } from './slow-links.ts'
import type { Waiting } from './state.ts'

// In PBFT, the _primary_ orders the requests, and the other replicas are its _backups_. They replace a primary that
// leaves a request waiting. But a faulty member could send its request to the backups only, to get an honest primary
// replaced. So a backup forwards a delayed request (§4.1 of the PBFT paper), and blames the primary only from then on.
//
// `state.waiting` has one unexecuted request for each member, the request's _origin_. A request has three ages, counted
// in status intervals (the period of the replica's main timer):
//
// - `age` counts from its arrival, or from the start of the view if that is later.
// - `ageOfOrigin` is the same, except that our own request also counts the time behind our earlier ones.
// - `ageAtPrimary` is undefined until the primary is known to have the request, or was sent a copy.
//
// While another member's request waits, a backup takes three steps. The _grace period_ allows for slow networks.
//
// 1. Once `ageOfOrigin` exceeds a short delay, the backup forwards the request to the primary, if the link is not busy.
// 2. Once `age` reaches `ageMin` plus the grace period, the request is _late_. If the primary has not been sent a copy
//    yet, it now gets one even over a busy link.
// 3. Once `ageAtPrimary` exceeds the grace period too, the request is _overdue_, and the view-change timer may start.
//
// For example, with a grace period of 2 (a 125 kB request between nearby replicas), the steps come in these intervals:
//
//                  forwarded   late   overdue
//     idle link    2           4      4
//     busy link    4           4      6
//
// A larger request of any member postpones step 3, until `ageAtPrimary` exceeds `state.sizeAllowance` too.

/**
 * No step is taken for a request that is younger than this. A request may arrive just before an interval ends, so an
 * age of 1 does not show that it has waited.
 */
const ageMin = 2

/** Called each status interval. Ages the waiting requests, and sends the delayed ones again. */
export function forwardDelayedRequests(pbft: PbftContext): void {
  const { state, env, options } = pbft
  const isPrimary = primaryOf(state, state.view) === env.self

  for (const [origin, waiting] of Object.entries(state.waiting)) {
    waiting.age++
    waiting.ageOfOrigin++

    let primaryHasIt = isPrimary || isOrdered(state, waiting.request)
    // Only the simulator sets this option, to replay the runs that old versions recorded.
    if (options.blamesUnforwarded === true) {
      // Those versions took a member's only ordered request to be the waiting one.
      primaryHasIt ||= orderedRequestNumbers(state, origin).length === 1
      // They also blamed the primary for the whole wait. The 1 is added back at the end of the loop.
      waiting.ageAtPrimary = waiting.ageOfOrigin - 1
    }
    if (primaryHasIt) waiting.ageAtPrimary ??= 0

    // Step 1. Our own request is sent again to all replicas, and not only to the primary.
    if (origin === env.self) resendOwnIfDelayed(pbft, waiting)
    else if (!primaryHasIt) forwardIfDelayed(pbft, waiting)

    // This age grows last, because `sendToPrimary` may only just have started it.
    if (waiting.ageAtPrimary !== undefined) waiting.ageAtPrimary++
  }
}

/** Forwards another member's request to the primary, unless the replicas' distance explains its delay. */
function forwardIfDelayed(pbft: PbftContext, waiting: Waiting): void {
  if (waiting.ageOfOrigin >= ageMin + distanceIntervals(pbft, waiting.request)) sendToPrimary(pbft, waiting)
}

/** Resends our own request to all replicas, unless its size and the replicas' distance explain its delay. */
function resendOwnIfDelayed(pbft: PbftContext, waiting: Waiting): void {
  const { state, env } = pbft
  const explainedDelay = transferIntervals(pbft, waiting.request) + distanceIntervals(pbft, waiting.request)
  if (waiting.ageOfOrigin < ageMin + explainedDelay) return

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

/** Whether the request has waited beyond its grace period, which grows with its size and the replicas' distance. */
function isLate(pbft: PbftContext, { age, request }: Waiting): boolean {
  return age >= ageMin + graceIntervals(pbft, request)
}

/** Whether the request is late, and the primary has had it for longer than its grace period and the size allowance. */
export function isOverdue(pbft: PbftContext, waiting: Waiting): boolean {
  const { ageAtPrimary = 0, request } = waiting
  const isBehindLargeRequest = ageAtPrimary <= (pbft.state.sizeAllowance ?? 0)
  return isLate(pbft, waiting) && ageAtPrimary > graceIntervals(pbft, request) && !isBehindLargeRequest
}
