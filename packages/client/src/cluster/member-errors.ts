import { isError } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import type { GrpcError } from 'synod/internal/grpc'

// Interprets the gRPC errors with which members respond: whether another member may serve the call, and whether a
// failed write may have been applied. Synod adds the trailers `synod-reason` and `synod-outcome` to etcd's errors.

/** Returns etcd's standard error string, followed by Synod's more detailed reason if the member has sent one. */
export function explained({ message, trailers }: GrpcError): string {
  const reason = trailers.get('synod-reason')
  return reason === undefined || message.includes(reason) ? message : `${message} (${reason})`
}

/** These codes say that the call failed at one member, or on the way there. Another member may still serve it. */
const codesToTryElsewhere: ReadonlySet<number> = new Set([Code.cancelled, Code.deadlineExceeded, Code.unavailable])
/**
 * A learner (a member without a vote) refuses most calls that a voter would accept. The code of that error has many
 * other meanings, so the error is recognized by its text.
 */
const refusedByLearner = 'etcdserver: rpc not supported for learner'

/** Whether another member may serve a call that failed with this error. */
export function mayTryAnotherMember({ code, message }: GrpcError): boolean {
  return codesToTryElsewhere.has(code) || message === refusedByLearner
}

/** The reason reported for skipping a frozen or unreachable member. */
export const unresponsiveReason = 'the member is unresponsive, so the request was not sent'

/** With this metadata, a member without a leader refuses a call before it acts on it, instead of waiting for one. */
export const requireLeader: Readonly<Record<string, string>> = { hasleader: 'true' }

export function isNoLeader({ code, message }: GrpcError): boolean {
  return code === Code.unavailable && message === 'etcdserver: no leader'
}

/**
 * Whether the member refused a write because its own disk is full. An exceeded quota, which affects all members, has
 * the same code, so only the reason tells the two apart.
 */
export function isDiskFull({ code, trailers }: GrpcError): boolean {
  return code === Code.resourceExhausted && trailers.get('synod-reason')?.includes('the disk is full') === true
}

export function isLeaseGone({ message }: Error): boolean {
  return message.includes('requested lease not found')
}

export function isCompactedRead(error: unknown): boolean {
  return isError(error) && error.message.includes('required revision has been compacted')
}

export function isFutureRead(error: unknown): boolean {
  return isError(error) && error.message.includes('required revision is a future revision')
}

/** Codes after which a write may have been applied. */
const uncertainCodes: ReadonlySet<number> = new Set([
  Code.cancelled,
  Code.unknown,
  Code.deadlineExceeded,
  Code.internal,
  Code.unavailable,
])

/**
 * Whether a write that failed with this error may have taken effect anyway. It certainly has not if the request was
 * never sent, or if the member says that it has rejected the write.
 */
export function mayBeApplied({ code, message, mayHaveBeenSent, trailers }: GrpcError): boolean {
  if (!mayHaveBeenSent || trailers.get('synod-outcome') === 'rejected') return false
  return uncertainCodes.has(code) || (code === Code.resourceExhausted && isAboutResponse(message, trailers))
}

/**
 * `resourceExhausted` usually means that the request was refused. It can also mean that the response was too large or
 * was cut off, and in that case the write has already been applied.
 */
function isAboutResponse(message: string, trailers: GrpcError['trailers']): boolean {
  // A status from the member arrives in the trailers. Without one, this client raised the error while it was reading.
  const isRaisedByClient = !trailers.has('grpc-status')
  return isRaisedByClient || message.includes('trying to send message larger than max')
}
