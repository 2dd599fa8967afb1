import type { Unary } from 'synod/internal/grpc'
import { errors, refuseRoot } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import { refuse } from '../failures.ts'
import type { Rule } from './access.ts'
import { proposeChange, readUsers, type Parts } from './auth-state.ts'
import { hashPassword, hashPasswordOrUseHash } from './password-hashing.ts'

// The handlers of etcdserverpb.Auth that manage users. rpcs.ts lists the permission that each call requires. Changes
// go through the log (`proposeChange`), and queries are linearizable reads (`readUsers`). A handler whose request has
// no fields still decodes it, so that a malformed request is refused.

export function userAdd(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, password, options, hashedPassword } = decode('AuthUserAddRequest', message)
  const noPassword = options?.noPassword ?? false
  if (name === '') return refuse(call, errors.noUser)

  const add = (hash: Uint8Array): void =>
    proposeChange(etcd, call, { type: 'userAdd', name, password: hash, noPassword })

  // A client sends a plain `password`, or a `hashedPassword` that it has computed itself. If both are empty,
  // `hashPasswordOrUseHash` gives an empty hash, with which no login succeeds. But as in etcd, a new user may have the
  // empty password. So without a hash from the client, `password` is hashed even if it is empty.
  if (noPassword) add(noBytes)
  else if (hashedPassword === '') hashPassword(etcd, call, password, add)
  else hashPasswordOrUseHash(etcd, call, password, hashedPassword, add)
}

export function userChangePassword(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, password, hashedPassword } = decode('AuthUserChangePasswordRequest', message)
  hashPasswordOrUseHash(etcd, call, password, hashedPassword, (hash) => {
    proposeChange(etcd, call, { type: 'userPassword', name, password: hash })
  })
}

export function userDelete(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name } = decode('AuthUserDeleteRequest', message)
  proposeChange(etcd, call, { type: 'userDelete', name })
}

export function userGrantRole(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { user: name, role } = decode('AuthUserGrantRoleRequest', message)
  proposeChange(etcd, call, { type: 'userRoleAdd', name, role })
}

export function userRevokeRole(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, role } = decode('AuthUserRevokeRoleRequest', message)
  proposeChange(etcd, call, { type: 'userRoleRemove', name, role })
}

/**
 * Users may read their own entry, and root may read all. A `Rule` returns an error, or undefined to allow the call.
 * Despite its name, `refuseRoot` refuses every caller that lacks the root role.
 */
export function userGet(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name } = decode('AuthUserGetRequest', message)
  const rule: Rule = (store, caller) => (caller?.user === name ? undefined : refuseRoot(store, caller))

  readUsers(etcd, call, rule, ({ users }) => {
    const user = users.get(name)
    if (user === undefined) refuse(call, errors.userNotFound)
    else call.respond(etcd.responses.encode('AuthUserGetResponse', { roles: user.roles }))
  })
}

export function userList(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('AuthUserListRequest', message)
  readUsers(etcd, call, refuseRoot, ({ users }) => {
    call.respond(etcd.responses.encode('AuthUserListResponse', { users: [...users.keys()].toSorted() }))
  })
}
