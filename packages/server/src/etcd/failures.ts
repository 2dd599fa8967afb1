import type { Failure, RejectedDetail } from 'synod/internal/core'
import { Rejected } from 'synod/internal/core'
import type { Unary, UnaryRoute } from 'synod/internal/grpc'
import { TooLong, type TooMany } from 'synod/internal/wire'
import { requestTooLarge, serverStopped, statusOf, timedOut, tooManyRequests, type Status } from './statuses.ts'

// The functions that end a call with an error.
//
// After a failed write, a client must know whether it may safely retry, and etcd's status codes do not say that. So
// Synod adds a trailer with the outcome. `refuse` reports that the request was certainly not applied, and
// `failInDoubt` that it may have been. The other functions choose between these two.
//
// Once any step of a call has written, `refuse` must no longer be used. "A write is never repeated" in
// docs/concepts/guarantees.md lists the endings that remain, and test/grpc/write-endings.sim.test.ts checks them.

/**
 * For these rejections, Synod's own explanation is appended to etcd's message, besides being sent in a trailer. etcd's
 * text alone would not say, for example, which members are missing.
 */
const explainedInMessage: ReadonlySet<RejectedDetail['code']> = new Set(['loses-quorum', 'no-voters', 'fixed-members'])

// The gRPC status codes for a response that is too large.
const resourceExhausted = 8
const internal = 13

/** The trailer that says whether a write may have been applied, which etcd's codes do not show. */
const outcomeTrailer = 'synod-outcome'
/** The trailer with details that etcd's messages lack, such as numbers. */
const reasonTrailer = 'synod-reason'

/** The trailers of a call whose request may have been applied. */
export const unknownOutcome: Readonly<Record<string, string>> = { [outcomeTrailer]: 'unknown' }

/** A unary call or a stream. */
type FailableCall = Pick<Unary, 'fail'>

/** Ends a call whose request was certainly not applied, and never will be. */
export function refuse(call: FailableCall, status: Status, reason: string | undefined = status.reason): void {
  const trailers: Record<string, string> = { [outcomeTrailer]: 'rejected' }
  // A trailer may only contain printable ASCII.
  if (reason !== undefined) trailers[reasonTrailer] = reason.replaceAll(/[^ -~]/g, '?')

  call.fail(status.code, status.message, trailers)
}

/** The response to a call that the gRPC server refuses from its headers, because the member has no CPU time for it. */
export const overloadRefusal: NonNullable<UnaryRoute['overloadRefusal']> = {
  message: tooManyRequests.message,
  trailers: {
    [outcomeTrailer]: 'rejected',
    [reasonTrailer]: 'this member receives more calls than it can handle in time',
  },
}

/** Rejects a request that has more elements than its decoder allows. The decoder's message becomes the reason. */
export function refuseTooMany(call: FailableCall, { message }: TooMany, status: Status = requestTooLarge): void {
  refuse(call, status, message)
}

/**
 * The trailers for a status that the gRPC server sets itself, for example when a deadline passes. Only a write that has
 * reached its handler can have been applied.
 */
export function outcomeTrailersOf(kind: 'read' | 'write', reachedHandler: boolean): Readonly<Record<string, string>> {
  return { [outcomeTrailer]: kind === 'write' && reachedHandler ? 'unknown' : 'rejected' }
}

/** Ends a call whose request may have been applied, or may still be. */
export function failInDoubt(call: FailableCall, { code, message }: Status): void {
  call.fail(code, message, unknownOutcome)
}

/**
 * Fails a call whose response is too large to send, if that is what `error` says, and rethrows any other error.
 *
 * A read gets `resourceExhausted`, as it would from etcd. A write must not get that code, because clients take it to
 * mean that the write was not applied. At this point, the write has been applied.
 */
export function failTooLong(call: FailableCall, error: unknown, kind: 'read' | 'write'): void {
  if (!(error instanceof TooLong)) throw error

  const { message } = error
  if (kind === 'read') return refuse(call, { code: resourceExhausted, message })
  failInDoubt(call, { code: internal, message })
}

/** Runs `answer`, and fails the call if the response is too long. */
export function answerNow(call: FailableCall, answer: () => void, kind: 'read' | 'write' = 'read'): void {
  try {
    answer()
  } catch (error) {
    failTooLong(call, error, kind)
  }
}

/** The message that `failCall` would give a failed read, for responses that have no gRPC status. */
export function failedReadMessage(failure: Failure): string {
  const hasOwnStatus = failure instanceof Rejected && failure.detail.code !== 'no-leader'
  const status = hasOwnStatus ? statusOf(failure) : timedOut
  return status.message
}

/** Ends a call that the member has failed. A `Failure` is either a rejection, or an outcome that is unknown. */
export function failCall(call: FailableCall, failure: Failure, kind: 'read' | 'write'): void {
  if (failure instanceof Rejected) return refuseRejected(call, failure, kind)

  const status = failure.detail.code === 'stopping' ? serverStopped : timedOut
  // A read changes nothing, so it is safe to retry even if its outcome is unknown.
  if (kind === 'read') refuse(call, status)
  else failInDoubt(call, status)
}

function refuseRejected(call: FailableCall, rejection: Rejected, kind: 'read' | 'write'): void {
  const cause = rejection.detail.code

  // Without a leader, etcd reports a timeout for both reads and writes, and Synod does the same for reads. A write gets
  // "no leader" instead: unlike etcd, Synod knows that the write was not applied.
  const isLeaderlessRead = cause === 'no-leader' && kind === 'read'
  const { code, message } = isLeaderlessRead ? timedOut : statusOf(rejection)

  const text = explainedInMessage.has(cause) ? `${message}: ${rejection.message}` : message
  refuse(call, { code, message: text }, rejection.message)
}
