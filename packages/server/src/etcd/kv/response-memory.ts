import type { Unary } from 'synod/internal/grpc'
import type { RequestOp } from 'synod/internal/store'
import type { Needs } from '../parts.ts'
import { answerNow } from '../failures.ts'
import { expectedResponseBytes } from './response-size.ts'

// Clients that do not read their responses could fill the member's memory. So before a handler builds a response with
// key-value pairs, it reserves the memory from the transport. If none is available, the request waits, and is later
// handled again from the start.

/**
 * Reserves memory for a response, and returns true if the response may be built now. Otherwise returns false, and calls
 * `retry` when clients have read enough earlier responses. The delay does not harm a linearizable read, which then only
 * sees a newer state.
 */
export function reserve(etcd: Needs<'responses'>, call: Unary, bytes: number, retry: () => void): boolean {
  const onMemoryAvailable = (): void => {
    // `answerNow` runs `retry`, and fails the call if the response is too long.
    if (!call.cancelled) answerNow(call, retry)
  }

  // A transport without `reserve` has no limit.
  if (call.reserve === undefined) return true

  // The estimate `bytes` may be Infinity, but no response is longer than its writer's limit.
  const { bytesMax } = etcd.responses.out
  return call.reserve(Math.min(bytes, bytesMax), onMemoryAvailable)
}

/**
 * Reserves memory for a write's response, and returns true if the write may be proposed now. Otherwise returns false,
 * and later calls `handler` again with the same request. The waiting has to happen before the proposal, because the
 * response to a write that has been applied cannot be postponed.
 *
 * `message` is the request as it arrived, and `request` is its decoded form.
 */
export function reserveForWrite<Etcd extends Needs<'member' | 'responses'>>(
  etcd: Etcd,
  call: Unary,
  message: Uint8Array,
  request: RequestOp,
  handler: (etcd: Etcd, call: Unary, message: Uint8Array) => void,
): boolean {
  const bytes = expectedResponseBytes(etcd.member.store, request)

  let messageForRetry = message
  const isReserved = reserve(etcd, call, bytes, () => handler(etcd, call, messageForRetry))

  // The retry runs later, when the transport may have reused the message's buffer, so it needs a copy.
  if (!isReserved) messageForRetry = message.slice()
  return isReserved
}
