import type { Unary } from 'synod/internal/grpc'
import { confusesRanges, errors, isSameRange, permissionTypes, refuseRoot, rootName } from 'synod/internal/store'
import type { Permission } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import { failCall, refuse } from '../failures.ts'
import type { Rule } from './access.ts'
import { proposeChange, readUsers, type Parts } from './auth-state.ts'

// The handlers of etcdserverpb.Auth that manage roles and their permissions. rpcs.ts lists the permission that each
// call requires. Changes go through the log (`proposeChange`), and queries are linearizable reads (`readUsers`).
//
// Each handler gets the parts of this member (`etcd`), the gRPC call to respond to, and the encoded request. A handler
// whose request has no fields still decodes it, so that a malformed request is refused.
//
// `store.users` is the whole state of authentication. Within it, `users` and `roles` are maps by name.

export function roleAdd(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name } = decode('AuthRoleAddRequest', message)
  if (name === '') refuse(call, errors.noRole)
  else proposeChange(etcd, call, { type: 'roleAdd', name })
}

export function roleDelete(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { role: name } = decode('AuthRoleDeleteRequest', message)
  proposeChange(etcd, call, { type: 'roleDelete', name })
}

export function roleGrantPermission(etcd: Parts, call: Unary, message: Uint8Array): void {
  // The decoded keys point into the message, whose buffer will be reused, so a copy is decoded.
  const { name: role, perm: permission } = decode('AuthRoleGrantPermissionRequest', message.slice())
  if (permission === undefined) return refuse(call, errors.noPermission)
  const { type, key, rangeEnd } = permission

  const isKnownType = type >= 0 && type <= permissionTypes.readWrite
  if (!isKnownType || !isValidKeyRange(key, rangeEnd)) return refuse(call, errors.invalidManagement)

  const change = { type: 'permissionAdd', role, permission: type, key, rangeEnd } as const
  afterCatchingUp(etcd, call, () => proposeChange(etcd, call, change))
}

export function roleRevokePermission(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('AuthRoleRevokePermissionRequest', message.slice())
  const change = { type: 'permissionRemove', ...request } as const

  afterCatchingUp(etcd, call, () => {
    // A raise of the level cannot be undone, so a revocation that is going to fail must not cause one.
    const { roles } = etcd.member.store.users
    const isGranted = roles.get(change.role)?.permissions.some((granted) => isSameRange(granted, change)) === true
    const wouldRaiseInVain = !isGranted && confusesRanges(roles, change)

    if (wouldRaiseInVain) refuse(call, etcd.access.checkRule(call, refuseRoot) ?? errors.permissionNotGranted)
    else proposeChange(etcd, call, change)
  })
}

/**
 * Calls `then` after a linearizable read. The cluster level that a change to a permission needs depends on the role's
 * other permissions (see `confusesRanges`), and another member may have just granted one.
 */
function afterCatchingUp({ member }: Parts, call: Unary, then: () => void): void {
  member.read(then, (failure) => failCall(call, failure, 'write'))
}

/**
 * etcd reports this permission for the role `root`, whatever that role was granted. A `rangeEnd` of one zero byte means
 * that the range has no upper bound.
 */
const allKeysPermission: Permission = { type: permissionTypes.readWrite, key: noBytes, rangeEnd: Uint8Array.of(0) }

/** Users may read the roles that they have, and root may read all. */
export function roleGet(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { role: name } = decode('AuthRoleGetRequest', message)
  // A rule returns why the caller is refused, or undefined if it is allowed. `refuseRoot` is the rule that allows only
  // callers with the role root.
  const rule: Rule = (store, caller) => {
    const user = caller === undefined ? undefined : store.users.users.get(caller.user)
    const hasRole = user?.roles.includes(name) === true
    return hasRole ? undefined : refuseRoot(store, caller)
  }

  readUsers(etcd, call, rule, ({ roles }) => {
    const role = roles.get(name)
    if (role === undefined) return refuse(call, errors.roleNotFound)

    const perm = name === rootName ? [allKeysPermission] : role.permissions
    call.respond(etcd.responses.encode('AuthRoleGetResponse', { perm }))
  })
}

export function roleList(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('AuthRoleListRequest', message)
  readUsers(etcd, call, refuseRoot, ({ roles }) => {
    call.respond(etcd.responses.encode('AuthRoleListResponse', { roles: [...roles.keys()].toSorted() }))
  })
}

/** Accepts a single key, all keys from a key onward, or a non-empty range. */
function isValidKeyRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (key.length === 0) return false

  const hasNoUpperBound = rangeEnd.length === 1 && rangeEnd[0] === 0
  return rangeEnd.length === 0 || hasNoUpperBound || Buffer.compare(key, rangeEnd) < 0
}
