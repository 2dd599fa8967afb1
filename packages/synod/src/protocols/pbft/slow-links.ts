import { isInTransit, type NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { faultsOf } from './quorums.ts'
import { freeBytes } from './request-bytes.ts'

// Not in the paper: a request that is only slow to arrive is not sent again, and the primary is not blamed for it.
// Delays are counted in status intervals, the period of the timer that resends messages (`retransmission.ts`).
//
// "Transit" is the delay that the replicas' distance causes, and is zero if they are close. "Transfer" is the time that
// a request's bytes need on the narrowest link, at any distance.

/** The narrowest supported link, 10 Mbit/s. */
const bytesPerMillisecond = 1250

/**
 * The number of status intervals that distance may add to a request: its transfer, and the three phases. The f longest
 * round trips are ignored, because a faulty replica can make its own as long as it likes.
 */
export function transitIntervals({ state, env, options }: PbftContext, { command }: Request): number {
  const roundTrips = state.replicas.map((id) => env.roundTrip?.(id) ?? 0).toSorted((a, b) => b - a)
  const roundTrip = roundTrips[faultsOf(state)] ?? 0
  if (roundTrip === 0) return 0

  const transitTime = 2 * roundTrip + command.bytes.length / bytesPerMillisecond
  return Math.round(transitTime / options.statusInterval)
}

/**
 * The additional status intervals before a member resends its own request: twice its transfer time, which is capped at
 * the view-change timeout. This applies to nearby replicas too, because their link may still be narrow.
 */
export function transferIntervals({ options }: PbftContext, { command }: Request): number {
  const transfer = Math.min(command.bytes.length / bytesPerMillisecond, options.viewChangeTimeout)
  return Math.round((2 * transfer) / options.statusInterval)
}

/**
 * The additional status intervals before a backup starts its timer for a request. While a replica is down, the quorum
 * may need a link that `transitIntervals` ignores, so a large request always gets time for its transfer.
 */
export function graceIntervals(pbft: PbftContext, request: Request): number {
  return Math.max(2 * transitIntervals(pbft, request), transferIntervals(pbft, request))
}

/** Whether a request may be sent again now. A large one may not while the link may still be carrying it. */
export function mayResend({ env }: PbftContext, to: NodeId, request: Request): boolean {
  return request.command.bytes.length <= freeBytes || !isInTransit(env, to)
}

export function resendRequest(pbft: PbftContext, to: NodeId, request: Request): void {
  if (mayResend(pbft, to, request)) pbft.env.sendAhead(to, request)
}

/**
 * Whether a fetch for this sequence number should be ignored, because the link to the peer is congested, or an earlier
 * response with that request may still be on its way. A lagging replica asks again each interval.
 */
export function isResponseInTransit({ state, env, options }: PbftContext, to: NodeId, sequence: Sequence): boolean {
  const backlog = env.backlog?.(to) ?? 0
  const roundTrip = env.roundTrip?.(to) ?? 0
  if (backlog > roundTrip + options.viewChangeTimeout / 2) return true

  const lastSent = state.largeResponses?.[to]?.through ?? 0
  return sequence <= lastSent && isInTransit(env, to)
}

/** Remembers a large response with the requests up to `through`, so that it is not sent again while in transit. */
export function noteResponse({ state, options }: PbftContext, to: NodeId, through: Sequence, bytes: number): void {
  if (bytes <= freeBytes) return

  const intervalsLeft = (options.viewChangeTimeout + bytes / bytesPerMillisecond) / options.statusInterval
  state.largeResponses = { ...state.largeResponses, [to]: { through, intervalsLeft } }
}

/** Called each status interval. Other traffic may keep a link busy forever, so a lost response must expire. */
export function ageResponses({ state }: PbftContext): void {
  for (const [to, response] of Object.entries(state.largeResponses ?? {})) {
    response.intervalsLeft--
    if (response.intervalsLeft <= 0) delete state.largeResponses?.[to]
  }
}
