import type { RenewalCredentials } from 'synod/internal/assembly'
import { Code, type Streaming, type Unary } from 'synod/internal/grpc'
import { errors, refuseCaller, refuseRequest, refuseRoot } from 'synod/internal/store'
import type {
  BareOperation,
  Caller,
  PutRequest,
  RangeRequest,
  Store,
  StoreContext,
  StoreError,
  TxnRequest,
  User,
} from 'synod/internal/store'
import type { AuthSettings } from '../../config/auth-settings.ts'
import { catchUpRefusal } from '../../proto/status-errors.ts'
import { Jwt } from '../../users/jwt.ts'
import { failCall, refuse } from '../failures.ts'
import { beingRepaired, noLeader } from '../statuses.ts'
import { isLocalToken, LocalTokens } from './local-tokens.ts'
import type { LocalMember } from '../local-member.ts'
import { idOf, SessionTokens } from './session-tokens.ts'

type Member = Pick<LocalMember, 'store' | 'submit' | 'read' | 'replica' | 'knowsPermissions'>

/** A permission check. Returns why the caller is refused in this state of the store, or undefined if it is allowed. */
export type Rule = (store: Store, caller: Caller | undefined) => StoreError | undefined

/** The parts of a call that identify its user. */
export type CallCredentials = Pick<Unary, 'metadata' | 'certificateName'>

/**
 * The permission that a call requires while authentication is enabled.
 *
 * - `anybody`: none, not even a token.
 * - `user`: any authenticated user.
 * - `keys`: any user. The store checks key permissions when it serves the read or applies the operation.
 * - `root`: a user with the root role.
 */
export type Right = 'anybody' | 'user' | 'keys' | 'root'

/**
 * Authenticates callers and checks their permissions. Handlers propose writes in a caller's name with `submitFor`.
 *
 * Three methods check a permission: `checkRule` for any `Rule`, `checkRequest` for the keys in a request, and
 * `checkRight` for a `Right`. Each returns the error for the client, or undefined if the caller is allowed.
 *
 * A caller is identified by a token or by the name in its TLS certificate. A login returns a JWT if those are
 * configured, and otherwise a random "simple token" (`SessionTokens`). A login without a quorum returns a read-only
 * token that only this member accepts (`LocalTokens`).
 */
export class Access {
  private readonly member: Member
  private readonly jwt: Jwt | undefined
  private readonly sessions: SessionTokens
  /** The tokens of logins without a quorum. */
  readonly localTokens: LocalTokens
  /** Whether a call without a token is identified by the name in its TLS certificate. */
  private readonly identifiesByCertificate: boolean
  /** The wall clock, in milliseconds. */
  private readonly now: () => number

  constructor(
    member: Member,
    { jwt, tokenTtlMs, usersByCertificate }: AuthSettings,
    now: () => number = () => Date.now(),
  ) {
    this.member = member
    this.now = now
    this.jwt = jwt === undefined ? undefined : new Jwt(jwt)
    this.sessions = new SessionTokens(member, tokenTtlMs, now)
    this.localTokens = new LocalTokens(member, tokenTtlMs, now)
    this.identifiesByCertificate = usersByCertificate
  }

  /**
   * Identifies a call's user. There are three kinds of result:
   *
   * - A `Caller`: the user's name, and the revision of the users and roles at which its credentials were checked.
   * - An error, if the token is invalid. Test for it with `'type' in result`, because a `Caller` has no `type`.
   * - Undefined, if the call has no credentials or authentication is disabled.
   */
  callerOf(call: CallCredentials): Caller | StoreError | undefined {
    const { users } = this.member.store
    if (!users.enabled) return undefined

    const token = tokenOf(call)
    if (token !== undefined) return this.callerOfToken(token) ?? errors.invalidToken

    const { certificateName: user } = call
    return this.identifiesByCertificate && user !== undefined ? { user, revision: users.revision } : undefined
  }

  /** Returns undefined if the token is unknown, forged or expired. */
  private callerOfToken(token: string): Caller | undefined {
    if (isLocalToken(token)) return this.localTokens.callerOf(token)
    if (this.jwt === undefined) return this.sessions.callerOf(token)

    const claims = this.jwt.read(token, this.now())
    return claims === undefined ? undefined : { user: claims.username, revision: claims.revision }
  }

  /**
   * Describes a call's user for the leader, which passes the result to `forwardedCaller`. This member may be so far
   * behind that it knows neither the token, nor that authentication is enabled. The token itself is never sent.
   */
  credentialsToForward(call: CallCredentials): RenewalCredentials {
    const token = tokenOf(call)
    if (token !== undefined) return this.callerOfToken(token) ?? { session: idOf(token) }

    return { user: this.identifiesByCertificate ? call.certificateName : undefined }
  }

  /** Like `callerOf`, for a call that another member has received. */
  forwardedCaller({ user, revision, session }: RenewalCredentials): Caller | StoreError | undefined {
    const { users } = this.member.store
    if (!users.enabled) return undefined
    if (user !== undefined) return { user, revision: revision ?? users.revision }
    if (session === undefined) return undefined

    const caller = this.jwt === undefined ? this.sessions.callerOfSession(session) : undefined
    return caller ?? errors.invalidToken
  }

  /** Keeps a token from expiring while a stream that uses it is open, even if the stream is idle. */
  keepTokenAlive(call: CallCredentials & Pick<Streaming, 'isOver'>): void {
    const usesSimpleTokens = this.jwt === undefined && this.member.store.users.enabled
    if (!usesSimpleTokens) return

    const token = tokenOf(call)
    if (token !== undefined) this.sessions.keepAlive(token, call)
  }

  stop(): void {
    this.sessions.stop()
  }

  /** Proposes a validated operation in the caller's name. The members check the permissions when they apply it. */
  submitFor(call: CallCredentials, operation: BareOperation, context: StoreContext): void {
    const caller = this.callerOf(call)

    if (caller === undefined) {
      this.member.submit(operation, context)
    } else if ('type' in caller) {
      // The token is invalid. Like any other result, the error is delivered in a later tick.
      setImmediate(() => context.applied(caller))
    } else {
      this.member.submit({ type: 'caller', ...caller, operation }, context)
    }
  }

  /** Returns the reason if the caller's current permissions forbid this request. */
  checkRequest(call: CallCredentials, request: RangeRequest | PutRequest | TxnRequest): StoreError | undefined {
    return this.checkRule(call, (store, caller) => refuseRequest(store, caller, request))
  }

  /** Returns why `rule` refuses the caller in the store's current state, or undefined if the caller is allowed. */
  checkRule(call: CallCredentials, rule: Rule): StoreError | undefined {
    if (!this.member.knowsPermissions) return this.unknownPermissions()

    const caller = this.callerOf(call)
    const hasInvalidToken = caller !== undefined && 'type' in caller
    if (hasInvalidToken) return caller
    return rule(this.member.store, caller)
  }

  /** Returns why the caller lacks `right` in this member's possibly stale state, or undefined if the caller has it. */
  checkRight(call: CallCredentials, right: Right): StoreError | undefined {
    const { users } = this.member.store
    if (right === 'anybody' || (!users.enabled && this.member.knowsPermissions)) return undefined

    return this.checkRule(call, (store, caller) => {
      if (right === 'root') return refuseRoot(store, caller)

      // `refuseCaller` checks that the call comes from a user at all. It passes a call without a caller only if
      // authentication is disabled, and then there is nothing more to check.
      const refused = refuseCaller(store, caller)
      if (refused !== undefined) return refused
      if (caller === undefined) return undefined

      // As in etcd, a JWT from before the last change to users or roles gives no access to keys. Clients log in again
      // when they get this error.
      const hasOutdatedToken = right === 'keys' && caller.revision < users.revision
      return hasOutdatedToken ? errors.oldUsers : undefined
    })
  }

  /**
   * The error for every caller while this member cannot check permissions, because a restart or a repair may have cost
   * it a change to them. Clients react to this error by trying another member.
   */
  unknownPermissions(): StoreError {
    const status = this.member.replica.status.repairing ? beingRepaired : { ...noLeader, reason: catchUpRefusal }
    return { type: 'error', ...status }
  }

  /**
   * Whether this member shows its status without a login. During a repair of its data, it cannot check permissions, but
   * operators need the status to follow the repair, and `/metrics` gives the same figures without a login. The status
   * stays hidden if the store shows any sign that users were ever configured.
   */
  get showsRepairToAnybody(): boolean {
    return this.member.replica.status.repairing && this.member.store.users.isUntouched
  }

  /**
   * Issues a token to a user whose password was verified, or refuses the call. `onToken` receives the token once it is
   * valid on all members.
   */
  logIn(call: Unary, user: User, onToken: (token: string) => void): void {
    if (this.jwt === undefined) this.issueSimpleToken(call, user, onToken)
    else this.issueJwt(this.jwt, call, user, onToken)
  }

  private issueJwt(jwt: Jwt, call: Unary, user: User, onToken: (token: string) => void): void {
    // Comparing a password takes a while. Meanwhile, authentication may have been disabled, or the password may have
    // changed. The user's `since`, the revision at which the password was set, would then differ. For a simple token,
    // the store makes these checks.
    const { users } = this.member.store
    if (!users.enabled) return refuse(call, errors.authOff)
    if (users.users.get(user.name)?.since !== user.since) return refuse(call, errors.wrongPassword)

    const token = jwt.make(user.name, users.revision, this.now())
    if (token === undefined) refuse(call, noSigningKey)
    else onToken(token)
  }

  /** A simple token becomes valid through an operation in the log. */
  private issueSimpleToken(call: Unary, user: User, onToken: (token: string) => void): void {
    const { token, operation } = this.sessions.make(user)
    this.member.submit(operation, {
      applied: (result) => (result.type === 'error' ? refuse(call, result) : onToken(token)),
      readable: () => {},
      // A login is always safe to repeat, so its failure is reported like that of a read.
      failed: (failure) => failCall(call, failure, 'read'),
    })
  }
}

/** HTTP libraries and proxies put this scheme before a token (RFC 6750). */
const bearer = /^bearer +/i

/** The token that a call carries in its metadata, if any. */
export function tokenOf(call: CallCredentials): string | undefined {
  const value = call.metadata('token') ?? call.metadata('authorization')
  return value?.replace(bearer, '')
}

const noSigningKey = { code: Code.unknown, message: 'auth: token signing attempted with verify-only key' }
