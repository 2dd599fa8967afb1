import { isInTransit, type NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { faultsOf } from './quorums.ts'
import { smallResponseBytes } from './request-bytes.ts'

// On a slow network, a request can be late although nothing has failed. Sending it again would only add to the load,
// and replacing the primary would not help. This file estimates how much delay the network explains, which the PBFT
// paper does not consider. The estimates are in status intervals, the period of the timer that resends messages.
//
// A delay has two causes: the distance between the replicas, and the time to transfer many bytes over a narrow link.
// `env.roundTrip` reports the distance in milliseconds, and reports 0 for a nearby replica.
//
// For example, these are the estimates with the default status interval of 100 ms:
//
//     request    round trip    distanceIntervals    transferIntervals    graceIntervals
//     small      0             0                    0                    0
//     125 kB     0             0                    2                    2
//     small      100 ms        2                    0                    4
//     125 kB     100 ms        3                    2                    6

/** The narrowest supported link, 10 Mbit/s. */
const bytesPerMillisecond = 1250

/**
 * The delay to expect for a request if the replicas are distant: two round trips for the request and its three phases
 * of voting, plus the time to transfer it. It is 0 if the replicas are nearby.
 */
export function distanceIntervals({ state, env, options }: PbftContext, { command }: Request): number {
  const roundTrips = state.replicas.map((id) => env.roundTrip?.(id) ?? 0).toSorted((a, b) => b - a)
  // A faulty replica can make its own round trip as long as it likes. With up to f faulty replicas, skip the f longest.
  const roundTrip = roundTrips[faultsOf(state)] ?? 0
  if (roundTrip === 0) return 0

  const delay = 2 * roundTrip + command.bytes.length / bytesPerMillisecond
  return Math.round(delay / options.statusInterval)
}

/**
 * The delay to allow for a request's size, even between nearby replicas: twice the time that the narrowest link needs
 * for the request. However large the request is, the result is at most two view-change timeouts.
 */
export function transferIntervals({ options }: PbftContext, { command }: Request): number {
  const transferTime = Math.min(command.bytes.length / bytesPerMillisecond, options.viewChangeTimeout)
  return Math.round((2 * transferTime) / options.statusInterval)
}

/**
 * The delay that a backup tolerates before it starts to blame the primary for a request.
 *
 * `distanceIntervals` alone is not enough, because it skips the f slowest links. While a replica is down, a quorum may
 * depend on one of those links. So a large request always gets at least the time for its transfer.
 */
export function graceIntervals(pbft: PbftContext, request: Request): number {
  return Math.max(2 * distanceIntervals(pbft, request), transferIntervals(pbft, request))
}

/**
 * Whether a request may be sent again now. A large one, of more than `smallResponseBytes` (4 KiB), must wait while
 * earlier bulk messages are on their way to that peer (`isInTransit`), because it would only queue behind them.
 */
export function mayResend({ env }: PbftContext, to: NodeId, request: Request): boolean {
  return request.command.bytes.length <= smallResponseBytes || !isInTransit(env, to)
}

export function resendRequest(pbft: PbftContext, to: NodeId, request: Request): void {
  if (mayResend(pbft, to, request)) pbft.env.sendAhead(to, request)
}

/**
 * Whether to ignore a peer's fetch for this sequence number. A lagging peer repeats its fetch in every interval, so on
 * a slow link it asks again while our response is still on its way.
 */
export function isResponseInTransit({ state, env, options }: PbftContext, to: NodeId, sequence: Sequence): boolean {
  // The backlog is how long the oldest large message to this peer has been in transit, in milliseconds.
  const backlog = env.backlog?.(to) ?? 0
  const roundTrip = env.roundTrip?.(to) ?? 0
  // If the link is far behind, any response would only queue up behind the earlier ones.
  const isCongested = backlog > roundTrip + options.viewChangeTimeout / 2
  if (isCongested) return true

  // Otherwise, ignore the fetch only if the link is still busy, and `rememberLargeResponse` has recorded a response
  // that covers this sequence number.
  const wasRecentlySent = sequence <= (state.largeResponses?.[to]?.through ?? 0)
  return wasRecentlySent && isInTransit(env, to)
}

/** Remembers a large response with the requests up to `through`, so that it is not sent again while in transit. */
export function rememberLargeResponse(
  { state, options }: PbftContext,
  to: NodeId,
  through: Sequence,
  bytes: number,
): void {
  if (bytes <= smallResponseBytes) return

  // Remember the response for as long as its transfer may take, plus one view-change timeout.
  const intervalsLeft = (options.viewChangeTimeout + bytes / bytesPerMillisecond) / options.statusInterval
  state.largeResponses = { ...state.largeResponses, [to]: { through, intervalsLeft } }
}

/**
 * Called each status interval, to forget old responses. If a response was lost while other traffic keeps the link busy,
 * the peer's fetches would otherwise be ignored forever.
 */
export function ageResponses({ state }: PbftContext): void {
  for (const [to, response] of Object.entries(state.largeResponses ?? {})) {
    response.intervalsLeft--
    if (response.intervalsLeft <= 0) delete state.largeResponses?.[to]
  }
}
