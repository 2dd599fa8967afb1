import type { PutRequest, RangeRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'
import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { interval } from '../mvcc/key-text.ts'
import type { Leases } from '../leases/leases.ts'
import type { Caller } from '../operations/operation-types.ts'
import type { User } from './user-records.ts'
import type { Users } from './users.ts'

// Permission checks. They depend on the state, so every member runs them when it applies an operation, and the member
// that serves a read runs them for that read. An operation that was allowed when proposed may be forbidden by then.
// Each `refuse…` function returns the error to reject the request with, or undefined if it is allowed.

/** The parts of the store that permission checks use. */
export interface Guarded {
  readonly users: Users
  readonly leases: Pick<Leases, 'get'>
}

/** Returns the error for the first thing in the request that the user may not do, if any. */
type Check = (user: User) => StoreError | undefined

/** Returns an error if the caller may not make this key request. */
export function refuseRequest(
  store: Guarded,
  caller: Caller | undefined,
  request: Exclude<RequestOp, undefined>,
): StoreError | undefined {
  return refuse(store, caller, (user) => refuseOp(store, user, request))
}

/** Returns an error if the caller may not read these keys. */
export function refuseReading(
  store: Guarded,
  caller: Caller | undefined,
  { key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>,
): StoreError | undefined {
  return refuse(store, caller, (user) => refuseKeys(store, user, 'read', key, rangeEnd))
}

/** Returns an error if the caller may not list a lease's keys. */
export function refuseLeaseKeys(store: Guarded, caller: Caller | undefined, id: bigint): StoreError | undefined {
  return refuse(store, caller, (user) => refuseLease(store, user, id, 'read'))
}

/** Returns an error if the caller may not revoke or renew a lease. Both affect when its keys are deleted. */
export function refuseLeaseChange(store: Guarded, caller: Caller | undefined, id: bigint): StoreError | undefined {
  return refuse(store, caller, (user) => refuseLease(store, user, id, 'write'))
}

/** Returns an error unless the caller has the root role. */
export function refuseRoot(store: Guarded, caller: Caller | undefined): StoreError | undefined {
  return refuse(store, caller, () => errors.permissionDenied)
}

/** Returns an error unless the caller is authenticated as an existing user. */
export function refuseCaller({ users }: Guarded, caller: Caller | undefined): StoreError | undefined {
  if (!users.enabled) return undefined
  if (caller === undefined) return errors.noUser

  const user = users.users.get(caller.user)
  if (user === undefined) return errors.permissionDenied

  // A login ends when the password changes: it is invalid if the password was set after the login's auth revision.
  return user.since > caller.revision ? errors.invalidToken : undefined
}

/**
 * Checks the caller, and then runs `check` for that user. Everything is allowed while authentication is disabled, and
 * the root role passes every check.
 */
function refuse(store: Guarded, caller: Caller | undefined, check: Check): StoreError | undefined {
  const { users } = store
  const refused = refuseCaller(store, caller)
  if (refused !== undefined || !users.enabled) return refused

  // `refuseCaller` has already established that the user exists.
  const user = caller === undefined ? undefined : users.users.get(caller.user)
  if (user === undefined) return undefined
  return users.isRoot(user) ? undefined : check(user)
}

function refuseOp(store: Guarded, user: User, op: RequestOp): StoreError | undefined {
  switch (op?.type) {
    case 'range':
      return refuseKeys(store, user, 'read', op.key, op.rangeEnd)
    case 'put':
      return refusePut(store, user, op)
    case 'deleteRange': {
      const refused = refuseKeys(store, user, 'write', op.key, op.rangeEnd)
      if (refused !== undefined || !op.prevKv) return refused

      // The response contains the deleted pairs.
      return refuseKeys(store, user, 'read', op.key, op.rangeEnd)
    }
    case 'txn':
      return refuseTxn(store, user, op)
    case undefined:
      return undefined
  }
}

function refusePut(store: Guarded, user: User, put: PutRequest): StoreError | undefined {
  // An empty range end selects the single key.
  let refused = refuseKeys(store, user, 'write', put.key, noBytes)
  if (put.prevKv) refused ??= refuseKeys(store, user, 'read', put.key, noBytes)

  // Without this check, the user could attach a key to another user's lease, and so prevent that user from revoking it.
  return refused ?? refuseLease(store, user, put.lease, 'write')
}

/** Checks both branches at all levels. A comparison reveals data, so it needs read permission. */
function refuseTxn(store: Guarded, user: User, txn: TxnRequest): StoreError | undefined {
  for (const { key, rangeEnd } of txn.compare) {
    const refused = refuseKeys(store, user, 'read', key, rangeEnd)
    if (refused !== undefined) return refused
  }

  for (const op of [...txn.success, ...txn.failure]) {
    const refused = refuseOp(store, user, op)
    if (refused !== undefined) return refused
  }
  return undefined
}

const noBytes = new Uint8Array(0)

type Access = 'read' | 'write'

function refuseKeys(
  { users }: Guarded,
  user: User,
  access: Access,
  key: Uint8Array,
  rangeEnd: Uint8Array,
): StoreError | undefined {
  const allowedKeys = users.rightsOf(user)[access]
  return allowedKeys.has(interval(key, rangeEnd)) ? undefined : errors.permissionDenied
}

/** The user needs the permission on every key of the lease. No lease (ID 0), or an unknown one, needs none. */
function refuseLease(store: Guarded, user: User, id: bigint, access: Access): StoreError | undefined {
  const lease = id === 0n ? undefined : store.leases.get(id)
  if (lease === undefined) return undefined

  const allowedKeys = store.users.rightsOf(user)[access]
  return lease.isWithin(allowedKeys) ? undefined : errors.permissionDenied
}
