import type { NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import { decidedOf, type PbftState } from './state.ts'

// Not in the paper: limits on how much data a faulty replica can make another replica store or forward.

const mebibyte = 1024 * 1024

/** Larger than any command that a member builds. The request and its certificate still fit in a 16 MiB frame. */
export const requestBytesMax: number = 15 * mebibyte

/** Limit on the total size of undecided requests. Each segment head repeats them. */
const undecidedBytesMax = 64 * mebibyte

/** Requests up to this size are exempt from the limit, because even a full window of them is small. */
const smallBytes = 64 * 1024

/**
 * Whether the replica may store this request for this sequence number. A faulty primary could leave one number
 * undecided and fill the rest of the window. The next number to be decided is always allowed, so every request is
 * eventually accepted.
 */
export function hasRoomFor(state: PbftState, sequence: Sequence, { command }: Request): boolean {
  const decided = decidedOf(state)
  let bytes = command.bytes.length
  if (bytes <= smallBytes || sequence <= decided + 1) return true

  // Add the sizes of the requests that are stored for all other undecided sequence numbers.
  for (const [other, { requests, arrived }] of Object.entries(state.slots)) {
    if (Number(other) <= decided || Number(other) === sequence) continue
    const stored = new Set([...Object.values(requests), arrived?.request])
    for (const request of stored) bytes += request?.command.bytes.length ?? 0
  }
  return bytes <= undecidedBytesMax
}

/** Responses up to this size are not counted, because they cost little more than the query. */
export const freeBytes = 4096

/**
 * Whether a response of this size may be sent to a peer. If so, it is charged to the peer's budget for this status
 * interval. A faulty replica could otherwise fetch the largest request thousands of times in one tick. An honest
 * replica that is refused asks again in the next interval.
 */
export function tryChargeResponse(state: PbftState, to: NodeId, bytes: number): boolean {
  if (bytes <= freeBytes) return true

  const alreadySent = state.handedOn[to] ?? 0
  // The budget is the size of the largest request. The response that crosses it is still sent.
  if (alreadySent > requestBytesMax) return false

  state.handedOn[to] = alreadySent + bytes
  return true
}
