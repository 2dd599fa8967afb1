import type { Failure, RejectedDetail } from 'synod/internal/core'
import { Rejected } from 'synod/internal/core'
import type { Unary, UnaryRoute } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { TooLong, type TooMany } from 'synod/internal/wire'
import { repairRefusal } from '../proto/status-errors.ts'

// The errors of etcd's API, and the functions that end a call with one.
//
// After a failed write, a client must know whether it may safely retry, and etcd's status codes do not say that. So
// Synod adds a trailer with the outcome. `refuse` reports that the request was certainly not applied, and
// `failInDoubt` that it may have been. The other functions choose between these two.

/** A gRPC status. The messages are part of the API, because clients compare them. */
export interface Status {
  readonly code: number
  readonly message: string
  /** A human-readable explanation, sent separately from the message. */
  readonly reason?: string
}

// gRPC status codes.
const cancelled = 1
const invalidArgument = 3
const notFound = 5
const resourceExhausted = 8
const failedPrecondition = 9
const internal = 13
const unavailable = 14

// Errors that the server itself raises, with etcd's messages.
export const requestTooLarge: Status = { code: invalidArgument, message: 'etcdserver: request is too large' }
export const noLeader: Status = { code: unavailable, message: 'etcdserver: no leader' }
export const beingRepaired: Status = {
  code: unavailable,
  message: `etcdserver: ${repairRefusal}`,
}

export const invalidUrls: Status = { code: invalidArgument, message: 'etcdserver: given member URLs are invalid' }
export const badKey: Status = {
  code: invalidArgument,
  message: 'etcdserver: the new member needs a public key of its own',
}
export const memberNotFound: Status = { code: notFound, message: 'etcdserver: member not found' }
export const urlTaken: Status = { code: failedPrecondition, message: 'etcdserver: Peer URLs already exists' }
export const notLeader: Status = { code: failedPrecondition, message: 'etcdserver: not leader' }
export const badTransferee: Status = { code: failedPrecondition, message: 'etcdserver: bad leader transferee' }
export const slowTransfer: Status = {
  code: unavailable,
  message: 'etcdserver: request timed out, leader transfer took too long',
}
export const notForLearners: Status = { code: failedPrecondition, message: 'etcdserver: rpc not supported for learner' }
export const wrongVersionFormat: Status = {
  code: invalidArgument,
  message: 'etcdserver: wrong downgrade target version format',
}
export const invalidTargetVersion: Status = {
  code: invalidArgument,
  message: 'etcdserver: invalid downgrade target version',
}
export const noDowngrade: Status = { code: failedPrecondition, message: 'etcdserver: no inflight downgrade job' }
export const invalidAction: Status = { code: invalidArgument, message: 'etcdserver: invalid downgrade action' }
export const tooManyRequests: Status = { code: resourceExhausted, message: 'etcdserver: too many requests' }
export const serverStopped: Status = { code: unavailable, message: 'etcdserver: server stopped' }

export const timedOut: Status = { code: unavailable, message: 'etcdserver: request timed out' }
const notEnoughMembers: Status = {
  code: failedPrecondition,
  message: 'etcdserver: re-configuration failed due to not enough started members',
}

/** etcd's status for each reason for which a member rejects a request. */
const statusByRejection: Readonly<Partial<Record<RejectedDetail['code'], Status>>> = {
  overloaded: tooManyRequests,
  'too-large': requestTooLarge,
  'no-space': errors.noSpace,
  'no-leader': noLeader,
  repairing: beingRepaired,
  stopping: serverStopped,
  // etcd has no error for the next three, so they are reported as timeouts. `rpc` comes only from the client library.
  pending: timedOut,
  'too-early': timedOut,
  rpc: timedOut,
  'unknown-member': memberNotFound,
  exists: { code: failedPrecondition, message: 'etcdserver: member ID already exist' },
  'not-learner': { code: failedPrecondition, message: 'etcdserver: can only promote a learner member' },
  'not-caught-up': {
    code: failedPrecondition,
    message: 'etcdserver: can only promote a learner member which is in sync with leader',
  },
  'loses-quorum': notEnoughMembers,
  'no-voters': notEnoughMembers,
  'too-many-learners': { code: failedPrecondition, message: 'etcdserver: too many learner members in cluster' },
  'lost-disk': { code: failedPrecondition, message: 'etcdserver: another disk of this member takes part' },
  // This code is used, among other things, for a member's invalid address or metadata.
  malformed: invalidUrls,
  aborted: { code: cancelled, message: 'context canceled' },
  'fixed-members': { code: failedPrecondition, message: 'etcdserver: the members of this cluster stay the same' },
}

/** etcd's status for a rejection. One that has no counterpart in etcd keeps its own code and message. */
function statusOf(rejection: Rejected): Status {
  return statusByRejection[rejection.detail.code] ?? rejection
}

/**
 * For these rejections, Synod's own explanation is appended to etcd's message, besides being sent in a trailer. etcd's
 * text alone would not say, for example, which members are missing.
 */
const explainedInMessage: ReadonlySet<RejectedDetail['code']> = new Set(['loses-quorum', 'no-voters', 'fixed-members'])

/** The trailer that says whether a write may have been applied, which etcd's codes do not show. */
const outcomeTrailer = 'synod-outcome'
/** The trailer with details that etcd's messages lack, such as numbers. */
const reasonTrailer = 'synod-reason'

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
  call.fail(code, message, { [outcomeTrailer]: 'unknown' })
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
