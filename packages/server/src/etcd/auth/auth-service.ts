import { isError } from 'synod/internal/core'
import { Code, type Unary } from 'synod/internal/grpc'
import { errors, permissionTypes, refuseRoot, rootName } from 'synod/internal/store'
import type { OperationResult, Permission, Store, StoreContext, UsersChange } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import { decode } from '../../proto/codec.ts'
import { isPasswordHash, passwordBytesMax, PasswordsClosed } from '../../users/passwords.ts'
import type { Needs } from '../parts.ts'
import { notForLearners, refuse, serverStopped, tooManyRequests } from '../failures.ts'
import type { Status } from '../failures.ts'
import { acceptsStale, readLinearizable, tryToCatchUp } from '../reads.ts'
import { WriteCall } from '../writes.ts'
import type { Rule } from './access.ts'

// The handlers of etcdserverpb.Auth: logins, users, roles and permissions. rpcs.ts lists the permission that each call
// requires. Changes go through the log (`proposeChange`), and queries are linearizable reads (`readUsers`).
//
// `store.users` is the whole state of authentication. Within it, `users` and `roles` are maps by name. A handler whose
// request has no fields still decodes it, so that a malformed request is refused.

type Parts = Needs<'member' | 'responses' | 'access' | 'passwords'>

const passwordTooLong: Status = {
  code: Code.invalidArgument,
  message: `bcrypt: password length exceeds ${passwordBytesMax} bytes`,
}
const notAHash: Status = {
  code: Code.invalidArgument,
  message: 'synod: hashedPassword must be a base64-encoded bcrypt hash with a cost of 4 to 15',
}
const hashingFailed = (cause: Error): Status => ({
  code: Code.internal,
  message: 'internal error',
  reason: `the password could not be hashed: ${cause.message}`,
})

// Logging in

/**
 * Checks a password and responds with a token. A wrong password and an unknown user get the same response. A client
 * that accepts stale data gets a read-only token that only this member knows, so it can log in without a quorum.
 */
export function authenticate(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, password } = decode('AuthenticateRequest', message)

  const checkPassword = (): void => {
    if (call.cancelled) return
    if (!etcd.member.knowsPermissions) return refuse(call, etcd.access.unknownPermissions())

    const { users } = etcd.member.store
    if (!users.enabled) return refuse(call, errors.authOff)

    const user = users.users.get(name)
    if (user?.noPassword === true) return refuse(call, errors.noPasswordUser)
    if (etcd.passwords.isBusy) return refuse(call, tooManyRequests)

    // An unknown user is not refused yet, so that the response does not show which names exist.
    const comparison = etcd.passwords.isRight(name, password, user?.password, call)
    void awaitHashing(call, comparison, (isRight) => {
      if (!isRight || user === undefined) return refuse(call, errors.wrongPassword)

      const respond = (token: string): void => call.respond(etcd.responses.encode('AuthenticateResponse', { token }))
      if (acceptsStale(call)) respond(etcd.access.localTokens.make(user))
      else etcd.access.logIn(call, user, respond)
    })
  }

  if (acceptsStale(call)) tryToCatchUp(etcd.member, checkPassword)
  else if (etcd.member.isLearner) refuse(call, notForLearners)
  else readLinearizable(etcd.member, call, checkPassword)
}

/** Waits for the password hashing thread, and calls `then` with its result. Refuses the call if the thread fails. */
async function awaitHashing<Result>(
  call: Unary,
  result: Promise<Result>,
  then: (result: Result) => void,
): Promise<void> {
  const outcome = await result.catch((cause: Error) => cause)
  if (call.cancelled) return

  if (outcome instanceof PasswordsClosed) refuse(call, serverStopped)
  else if (isError(outcome)) refuse(call, hashingFailed(outcome))
  else then(outcome)
}

/** Reports whether authentication is enabled. As in etcd 3.7, it needs no token, but an invalid one is refused. */
export function status(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('AuthStatusRequest', message)

  const allowAnybody: Rule = () => undefined
  readUsers(etcd, call, allowAnybody, ({ enabled, revision }) => {
    call.respond(etcd.responses.encode('AuthStatusResponse', { enabled, authRevision: revision }))
  })
}

export function enable(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('AuthEnableRequest', message)
  proposeChange(etcd, call, { type: 'enable' })
}

export function disable(etcd: Parts, call: Unary, message: Uint8Array): void {
  decode('AuthDisableRequest', message)
  proposeChange(etcd, call, { type: 'disable' })
}

// Users

export function userAdd(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, password, options, hashedPassword } = decode('AuthUserAddRequest', message)
  const noPassword = options?.noPassword ?? false
  if (name === '') return refuse(call, errors.noUser)

  const add = (hash: Uint8Array): void =>
    proposeChange(etcd, call, { type: 'userAdd', name, password: hash, noPassword })

  // As in etcd, a new user may have the empty password. So without a hash from the client, `password` is hashed even if
  // it is empty.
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

/**
 * Calls `then` with the hash to store. A client sends either a plain `password`, which is hashed here, or a hash that
 * it has computed itself. If it sends both, the password counts.
 */
function hashPasswordOrUseHash(
  etcd: Parts,
  call: Unary,
  password: string,
  hashedPassword: string,
  then: (hash: Uint8Array) => void,
): void {
  if (password !== '') return hashPassword(etcd, call, password, then)

  // With neither a password nor a hash, the stored hash is empty, and no login succeeds.
  const clientHash = Buffer.from(hashedPassword, 'base64')
  if (clientHash.length === 0 || isPasswordHash(clientHash)) then(clientHash)
  else refuse(call, notAHash)
}

/**
 * Hashes a password on another thread, and calls `then` with the hash. Hashing is slow, so it is done before the change
 * is proposed. If it were done when the change is applied, it would block every member.
 */
function hashPassword(etcd: Parts, call: Unary, password: string, then: (hash: Uint8Array) => void): void {
  if (Buffer.byteLength(password) > passwordBytesMax) return refuse(call, passwordTooLong)

  const { passwords } = etcd
  if (passwords.isBusy) return refuse(call, tooManyRequests)
  void awaitHashing(call, passwords.hash(password, call), then)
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

/** Users may read their own entry. */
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

// Roles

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

  proposeChange(etcd, call, { type: 'permissionAdd', role, permission: type, key, rangeEnd })
}

export function roleRevokePermission(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('AuthRoleRevokePermissionRequest', message)
  proposeChange(etcd, call, { type: 'permissionRemove', ...request })
}

/**
 * etcd reports this permission for the role `root`, whatever that role was granted. A `rangeEnd` of one zero byte means
 * that the range has no upper bound.
 */
const allKeysPermission: Permission = { type: permissionTypes.readWrite, key: noBytes, rangeEnd: Uint8Array.of(0) }

/** Users may read the roles that they have. */
export function roleGet(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { role: name } = decode('AuthRoleGetRequest', message)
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

// Shared by users and roles

/**
 * Proposes a change to users or roles. The response waits until this member has recorded on disk that the change is
 * committed. After a crash, the member then enforces the change even if it finds no quorum.
 */
function proposeChange(etcd: Parts, call: Unary, change: UsersChange): void {
  const write = new WriteCall(etcd.responses, call)

  // An error waits for the disk too, because a client may rely on an error. For example, if the client repeats a
  // revocation, "permission is not granted" tells it that the first attempt has taken effect.
  const applied = (result: OperationResult): void =>
    etcd.member.replica.recordCommitIndex((failure) => {
      if (failure === undefined) write.applied(result)
      else write.failed(failure)
    })

  const context: StoreContext = {
    applied,
    readable: () => write.readable(),
    failed: (failure) => write.failed(failure),
  }
  etcd.access.submitFor(call, { type: 'users', change }, context)
}

/** Reads linearizably, and calls `respond` if the rule allows the caller in that state. */
function readUsers(etcd: Parts, call: Unary, rule: Rule, respond: (users: Store['users']) => void): void {
  readLinearizable(etcd.member, call, () => {
    const refused = etcd.access.checkRule(call, rule)
    if (refused === undefined) respond(etcd.member.store.users)
    else refuse(call, refused)
  })
}

/** Accepts a single key, all keys from a key onward, or a non-empty range. */
function isValidKeyRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (key.length === 0) return false

  const hasNoUpperBound = rangeEnd.length === 1 && rangeEnd[0] === 0
  return rangeEnd.length === 0 || hasNoUpperBound || Buffer.compare(key, rangeEnd) < 0
}
