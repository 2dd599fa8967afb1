import type { Rejected, RejectedDetail } from 'synod/internal/core'
import { errors } from 'synod/internal/store'
import { repairRefusal } from '../proto/status-errors.ts'

// The errors of etcd's API that the server itself raises, with etcd's codes and messages.

/** A gRPC status. The messages are part of the API, because clients compare them. */
export interface Status {
  readonly code: number
  readonly message: string
  /** A human-readable explanation, sent separately from the message. */
  readonly reason?: string
}

// gRPC status codes.
const cancelled = 1
const unknown = 2
const invalidArgument = 3
const notFound = 5
const resourceExhausted = 8
const failedPrecondition = 9
const unavailable = 14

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
const memberNotFound: Status = { code: notFound, message: 'etcdserver: member not found' }
/** etcd has no such error. Its code must not be one of those that mean a rejection. */
export const removedBeforeVoting: Status = {
  code: unknown,
  message: 'synod: the member was added, but was removed again before it became a voter',
}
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
export function statusOf(rejection: Rejected): Status {
  return statusByRejection[rejection.detail.code] ?? rejection
}
