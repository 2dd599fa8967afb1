import type { Unary } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { decode } from '../../proto/codec.ts'
import { refuse } from '../failures.ts'
import { notForLearners, tooManyRequests } from '../statuses.ts'
import { acceptsStale, readLinearizable, tryToCatchUp } from '../reads.ts'
import type { Rule } from './access.ts'
import { proposeChange, readUsers, type Parts } from './auth-state.ts'
import { awaitHashing } from './password-hashing.ts'

// The handlers of etcdserverpb.Auth that log a user in, and that turn authentication on and off. rpcs.ts lists the
// permission that each call requires.
//
// `store.users` is the whole state of authentication, and `users` within it is a map by name. A handler whose request
// has no fields still decodes it, so that a malformed request is refused.

/**
 * Checks a password and responds with a token. A wrong password and an unknown user get the same response. A client
 * that accepts stale data gets a read-only token that only this member knows, so it can log in without a quorum.
 */
export function authenticate(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { name, password } = decode('AuthenticateRequest', message)

  const checkPassword = (): void => {
    if (call.cancelled) return
    // After a restart or a repair, the member may lack a change to the users until it has caught up.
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

  // Catch up with the cluster first, so that the password is checked against the current users.
  if (acceptsStale(call)) tryToCatchUp(etcd.member, checkPassword)
  else if (etcd.member.isLearner) refuse(call, notForLearners)
  else readLinearizable(etcd.member, call, checkPassword)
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
