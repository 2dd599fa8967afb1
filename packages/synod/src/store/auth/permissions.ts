import type { PutRequest, RangeRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'
import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { interval } from '../mvcc/key-text.ts'
import type { Leases } from '../leases/leases.ts'
import type { Caller } from '../operations/operation-types.ts'
import type { User } from './user-records.ts'
import type { Users } from './users.ts'

// The store's permission checks. Each exported `refuse…` function returns the error with which to reject a request, or
// undefined if the request is allowed.
//
// Permissions can change between the time when an operation is proposed and the time when it is applied. So every
// member checks an operation as it applies it. A read is checked by the member that serves it.

/** An empty range end, which selects only the key itself. */
const singleKey = new Uint8Array(0)

type Access = 'read' | 'write'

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
  return checkAsUser(store, caller, (user) => refuseOp(store, user, request))
}

/** Returns an error if the caller may not read these keys. */
export function refuseReading(
  store: Guarded,
  caller: Caller | undefined,
  { key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>,
): StoreError | undefined {
  return checkAsUser(store, caller, (user) => refuseKeys(store, user, 'read', key, rangeEnd))
}

/** Returns an error if the caller may not list a lease's keys. */
export function refuseLeaseKeys(store: Guarded, caller: Caller | undefined, id: bigint): StoreError | undefined {
  return checkAsUser(store, caller, (user) => refuseLease(store, user, id, 'read'))
}

/** Returns an error if the caller may not revoke or renew a lease. Both affect when its keys are deleted. */
export function refuseLeaseChange(store: Guarded, caller: Caller | undefined, id: bigint): StoreError | undefined {
  return checkAsUser(store, caller, (user) => refuseLease(store, user, id, 'write'))
}

/** Returns an error unless the caller has the root role. */
export function refuseRoot(store: Guarded, caller: Caller | undefined): StoreError | undefined {
  // `checkAsUser` lets root pass without running the check. So the check sees only other users, and denies them all.
  return checkAsUser(store, caller, () => errors.permissionDenied)
}

/** Returns an error unless the caller is authenticated as an existing user. */
export function refuseCaller({ users }: Guarded, caller: Caller | undefined): StoreError | undefined {
  if (!users.enabled) return undefined
  if (caller === undefined) return errors.noUser

  const user = users.users.get(caller.user)
  if (user === undefined) return errors.permissionDenied

  // A login ends when the password changes. Both times are auth revisions, which count the changes to users and roles:
  // `user.since` is when the password was set, and `caller.revision` is when the caller logged in.
  return user.since > caller.revision ? errors.invalidToken : undefined
}

/**
 * Checks the caller, and then runs `check` for that user. Everything is allowed while authentication is disabled, and
 * the root role passes every check.
 */
function checkAsUser(store: Guarded, caller: Caller | undefined, check: Check): StoreError | undefined {
  const { users } = store
  const refused = refuseCaller(store, caller)
  if (refused !== undefined || !users.enabled) return refused

  // `refuseCaller` has established that the caller and the user exist. The checks for undefined only satisfy the types.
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

      // With `prevKv`, the response contains the deleted keys and values, so the user must be allowed to read them too.
      return refuseKeys(store, user, 'read', op.key, op.rangeEnd)
    }
    case 'txn':
      return refuseTxn(store, user, op)
    case undefined:
      return undefined
  }
}

function refusePut(store: Guarded, user: User, put: PutRequest): StoreError | undefined {
  let refused = refuseKeys(store, user, 'write', put.key, singleKey)
  // With `prevKv`, the response contains the key's previous value.
  if (put.prevKv) refused ??= refuseKeys(store, user, 'read', put.key, singleKey)

  // Revoking a lease needs write permission on all its keys. If a user could attach a key to another user's lease, that
  // other user could no longer revoke it. So attaching a key needs the same permission as revoking.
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
