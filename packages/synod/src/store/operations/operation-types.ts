import type { Alarm } from '../limits/alarms.ts'
import type { DeleteRangeRequest, PutRequest, TxnRequest } from '../../wire/requests.ts'

// The operations that members write to the replicated log, and that every member's store applies.
//
// - The _proposer_ is the member that writes an operation to the log.
// - The _auth revision_ counts the changes to users and roles.
// - The _cluster level_ is a number in the replicated state that says which features all members support. It only
//   rises.
// - Only the leader keeps time for leases. Another member puts a question to it through the log (`leaseAsk` or
//   `leaseRenew`), and the leader responds through the log (`leaseTell`).

/** A change to the users, to their roles, or to whether authentication is enabled. */
export type UsersChange =
  | { readonly type: 'enable' }
  | { readonly type: 'disable' }
  /** `password` is a hash of the password, which the proposer has computed. If it is empty, no password matches. */
  | { readonly type: 'userAdd'; readonly name: string; readonly password: Uint8Array; readonly noPassword: boolean }
  | { readonly type: 'userDelete'; readonly name: string }
  | { readonly type: 'userPassword'; readonly name: string; readonly password: Uint8Array }
  | { readonly type: 'userRoleAdd'; readonly name: string; readonly role: string }
  | { readonly type: 'userRoleRemove'; readonly name: string; readonly role: string }
  | { readonly type: 'roleAdd'; readonly name: string }
  | { readonly type: 'roleDelete'; readonly name: string }
  | {
      readonly type: 'permissionAdd'
      readonly role: string
      /** 0 for read, 1 for write, or 2 for both. */
      readonly permission: number
      readonly key: Uint8Array
      readonly rangeEnd: Uint8Array
    }
  | {
      readonly type: 'permissionRemove'
      readonly role: string
      readonly key: Uint8Array
      readonly rangeEnd: Uint8Array
    }

export interface UsersOperation {
  readonly type: 'users'
  readonly change: UsersChange
}

/** Creates or renews a login session. The member that checked the password or token proposes it. */
export interface SessionOperation {
  readonly type: 'session'
  /** The hash of the token. The token itself is never replicated. */
  readonly id: string
  readonly user: string
  /** The auth revision at which the checked password was set. If it has been changed since, the login is invalid. */
  readonly since: number
  /** When the session expires, in milliseconds on the proposer's wall clock. */
  readonly until: number
  /** When this operation was proposed, on the same clock. */
  readonly now: number
}

/** The user on whose behalf an operation is requested. */
export interface Caller {
  readonly user: string
  /** The auth revision at the time the caller authenticated. */
  readonly revision: number
}

/** A client's operation while authentication is enabled. Each member checks permissions when it applies it. */
export interface CallerOperation extends Caller {
  readonly type: 'caller'
  readonly operation: Exclude<Operation, CallerOperation>
}

/** Discards the history before a revision. */
export interface CompactOperation {
  readonly type: 'compact'
  readonly revision: number
  /** Whether the client waits until the space is freed. This does not affect the replicated state. */
  readonly physical: boolean
}

export interface LeaseGrantOperation {
  readonly type: 'leaseGrant'
  /** Never 0. If the client has left the choice to the server, the proposer has chosen an ID. */
  readonly id: bigint
  /** The proposer has already raised this to the minimum TTL, so every member grants exactly this value. */
  readonly ttlSeconds: number
}

export interface LeaseRevokeOperation {
  readonly type: 'leaseRevoke'
  readonly id: bigint
}

/** Ends a lease that has expired according to the leader's clock. */
export interface LeaseExpireOperation {
  readonly type: 'leaseExpire'
  readonly id: bigint
  /**
   * The sequence number of the grant that created the lease. If the ID has been granted again since, the numbers
   * differ, and the new lease stays active.
   */
  readonly grantedAt: number
  /**
   * The leader's term. The operation has no effect once the leader of a later term has taken over the leases and
   * extended them.
   */
  readonly term: number
}

/** The leader of `term` takes over the timing of all leases. Expirations from earlier leaders no longer count. */
export interface LeaseLeadOperation {
  readonly type: 'leaseLead'
  readonly term: number
}

/** Asks for a lease's remaining TTL, which only the leader knows. It does not change the state. */
export interface LeaseAskOperation {
  readonly type: 'leaseAsk'
  readonly id: bigint
  /** A random request ID, chosen by the member that asks. */
  readonly question: bigint
}

/** Asks the leader to renew a lease. The replicated state does not change, because only the leader times leases. */
export interface LeaseRenewOperation {
  readonly type: 'leaseRenew'
  readonly id: bigint
  /** A random request ID, chosen by the member that asks. The `leaseTell` response repeats it. */
  readonly question: bigint
}

/**
 * Renews a lease in Byzantine mode. No single member is trusted there, so any member may propose that a lease expires,
 * and renewals must be in the log. The lease counts as newly granted, so an expiration proposed earlier has no effect.
 */
export interface LeaseRegrantOperation {
  readonly type: 'leaseRegrant'
  readonly id: bigint
}

/** The leader's response to `leaseAsk` or `leaseRenew`. It does not change the state. */
export interface LeaseTellOperation {
  readonly type: 'leaseTell'
  /** The ID of the request. */
  readonly question: bigint
  /** The lease's remaining TTL, counted from the request. */
  readonly seconds: number
}

/**
 * Records how much time the leader has counted, so that the next leader does not start every lease from its full TTL.
 * It has no effect below cluster level 2.
 *
 * Times are in milliseconds of _lease time_, a clock that advances only while the cluster has a leader.
 */
export interface LeaseCheckpointOperation {
  readonly type: 'leaseCheckpoint'
  /** The leader's term. The operation has no effect once a later leader has taken over. */
  readonly term: number
  /** The current lease time. */
  readonly time: number
  /** Grants are numbered in order. All grants up to this number were made before `time`. */
  readonly grantedThrough: number
  /** The IDs of the leases that clients are currently renewing. */
  readonly renewed: readonly bigint[]
  /** Until this time, the leader may renew the leases in `renewed` without writing to the log again. */
  readonly renewableUntil: number
}

/**
 * Raises the cluster level to 2. The releases that introduced that level know only this operation, not `raiseLevel`.
 */
export interface UpgradeOperation {
  readonly type: 'upgrade'
}

/** Raises the cluster level, unless it is already that high. A member whose release lacks the level halts. */
export interface RaiseLevelOperation {
  readonly type: 'raiseLevel'
  /** At least 3. Level 2 is reached with `upgrade`, and level 1 by the first change to users. */
  readonly level: number
}

/** Starts a corruption check: every member hashes its store at this place in the log. It does not change the state. */
export interface HashRequestOperation {
  readonly type: 'hashRequest'
  /** A random ID, chosen by the member that starts the check. */
  readonly check: bigint
}

/** A member's result in a corruption check. It does not change the state. */
export interface HashReportOperation {
  readonly type: 'hashReport'
  /** The ID from the `hashRequest`. */
  readonly check: bigint
  readonly member: bigint
  readonly revision: number
  /** The `StateHash` of that revision. */
  readonly hash: number
}

/** Raises or clears an alarm. */
export interface AlarmOperation extends Alarm {
  readonly type: 'alarm'
  /** True to raise the alarm, and false to clear it. */
  readonly on: boolean
}

/** Changes nothing. A member proposes it to find out whether the cluster makes progress. */
export interface NothingOperation {
  readonly type: 'nothing'
}

/** An operation that is replicated through the log and applied by `Store.apply`. `type` identifies its kind. */
export type Operation =
  | PutRequest
  | DeleteRangeRequest
  | TxnRequest
  | CompactOperation
  | LeaseGrantOperation
  | LeaseRevokeOperation
  | LeaseExpireOperation
  | LeaseLeadOperation
  | LeaseAskOperation
  | LeaseRenewOperation
  | LeaseRegrantOperation
  | LeaseTellOperation
  | LeaseCheckpointOperation
  | UpgradeOperation
  | RaiseLevelOperation
  | HashRequestOperation
  | HashReportOperation
  | AlarmOperation
  | UsersOperation
  | SessionOperation
  | CallerOperation
  | NothingOperation

/** Any operation except `caller`, which only wraps another one. */
export type BareOperation = Exclude<Operation, CallerOperation>

export function withoutCaller(operation: Operation): BareOperation {
  return operation.type === 'caller' ? operation.operation : operation
}
