import type { NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import { decidedOf, type PbftState } from './state.ts'

// Limits how much data a faulty replica can make this PBFT replica store or send. The PBFT paper has no such limits.

const mebibyte = 1024 * 1024

/** The largest request. No honest member builds a larger one, and with its certificate it fits in a 16 MiB frame. */
export const requestBytesMax: number = 15 * mebibyte

/** Limit on the total size of undecided requests, all of which are copied to the start of each journal segment. */
const undecidedBytesMax = 64 * mebibyte

/**
 * Smaller requests are exempt from `undecidedBytesMax`. Only a few hundred can be undecided, so they add up to little.
 */
const smallRequestBytes = 64 * 1024

/**
 * Whether the replica may store this request for this sequence number.
 *
 * Without a limit, a faulty primary could leave one sequence number undecided, and assign huge requests to all later
 * ones. The next number to be decided is exempt, so that every request is accepted when its turn comes.
 */
export function hasRoomFor(state: PbftState, sequence: Sequence, { command }: Request): boolean {
  const decided = decidedOf(state)
  let bytes = command.bytes.length
  if (bytes <= smallRequestBytes || sequence <= decided + 1) return true

  // Add the requests of all other undecided sequence numbers. A slot holds the `requests` that the replica has accepted
  // for its number, and perhaps one more that has just `arrived`. The set keeps a request that is in both places from
  // being counted twice.
  for (const [other, { requests, arrived }] of Object.entries(state.slots)) {
    if (Number(other) <= decided || Number(other) === sequence) continue
    const stored = new Set([...Object.values(requests), arrived?.request])
    for (const request of stored) bytes += request?.command.bytes.length ?? 0
  }
  return bytes <= undecidedBytesMax
}

/** Responses up to this size are not counted, because they cost little more than the query. */
export const smallResponseBytes = 4096

/**
 * Charges a response to the peer's budget, and returns whether the response may be sent. The budget is renewed in each
 * status interval, the period of the replica's main timer.
 *
 * A faulty replica could otherwise fetch the largest request thousands of times at once. An honest replica that is
 * refused asks again in the next interval.
 */
export function tryChargeResponse(state: PbftState, to: NodeId, bytes: number): boolean {
  if (bytes <= smallResponseBytes) return true

  // `handedOn` has the bytes that were charged to each peer in this interval.
  const alreadySent = state.handedOn[to] ?? 0
  // The budget is the size of the largest request. The response that crosses it is still sent.
  if (alreadySent > requestBytesMax) return false

  state.handedOn[to] = alreadySent + bytes
  return true
}
