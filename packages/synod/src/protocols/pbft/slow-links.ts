import { isInTransit, type NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { faultsOf, primaryOf } from './quorums.ts'
import { requestBytesMax, smallResponseBytes } from './request-bytes.ts'

// On a slow network, a request can be late although nothing has failed. Sending it again would only add to the load,
// and replacing the primary would not help. This file estimates how much delay the network explains, which the PBFT
// paper does not consider. The estimates are in status intervals, the period of the timer that resends messages.
//
// A delay has two causes: the distance between the replicas, and the size of a request. A narrow link needs time to
// transfer many bytes, and a busy machine needs time to hash, store and apply them.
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

/** A member's batches of ordinary operations stay below this size, so only a large operation exceeds it. */
const hugeRequestBytes = 2 * 1024 * 1024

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
 * for the request. That is 25 seconds for the largest request (`requestBytesMax`).
 */
export function transferIntervals(pbft: PbftContext, { command }: Request): number {
  return intervalsForBytes(pbft, command.bytes.length)
}

function intervalsForBytes({ options }: PbftContext, bytes: number): number {
  const transferTime = Math.min(bytes, requestBytesMax) / bytesPerMillisecond
  return Math.round((2 * transferTime) / options.statusInterval)
}

/**
 * Whether the primary sends this request of its own before it has stored it, instead of with the pre-prepare. Storing a
 * huge request may keep the primary silent for a whole timeout, so the backups must see it coming.
 */
export function isHuge({ command }: Request): boolean {
  return command.bytes.length > hugeRequestBytes
}

/**
 * Makes `state.sizeAllowance` cover a request of this size. A large request delays all others too, because they share
 * its links and CPUs, and are executed in order. It may also keep the primary from sending anything.
 *
 * The allowance is that of the largest request, and not a sum, so a faulty replica cannot raise it with more requests.
 */
export function allowForSize(pbft: PbftContext, bytes: number): void {
  const { state } = pbft
  const intervals = intervalsForBytes(pbft, bytes)
  if (intervals > (state.sizeAllowance ?? 0)) state.sizeAllowance = intervals
}

/**
 * Called each status interval. Once a large request is executed, its allowance runs out gradually, because the replicas
 * still have to apply the request, and to work off those that have waited behind it.
 */
export function ageSizeAllowance(pbft: PbftContext): void {
  const { state, env } = pbft
  if (state.sizeAllowance !== undefined) state.sizeAllowance--
  if (state.sizeAllowance === 0) delete state.sizeAllowance

  for (const { request } of Object.values(state.waiting)) allowForSize(pbft, request.command.bytes.length)

  // The primary may order its own request long before that has arrived here. A replica that knows no voters yet has no
  // primary.
  if (state.replicas.length > 0) allowForSize(pbft, env.arrivingBytes?.(primaryOf(state, state.view)) ?? 0)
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
