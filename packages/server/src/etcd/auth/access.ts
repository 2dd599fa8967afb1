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
import { beingRepaired, failCall, noLeader, refuse } from '../failures.ts'
import { isLocalToken, LocalTokens } from './local-tokens.ts'
import type { LocalMember } from '../local-member.ts'
import { SessionTokens } from './session-tokens.ts'
import { acceptsStale, tryToCatchUp } from '../reads.ts'

type Member = Pick<LocalMember, 'store' | 'submit' | 'read' | 'replica' | 'knowsPermissions'>

/** A permission check. Returns why the caller is refused in this state of the store, or undefined if it is allowed. */
export type Rule = (store: Store, caller: Caller | undefined) => StoreError | undefined

/** The parts of a call that identify its user. */
export type Asking = Pick<Unary, 'metadata' | 'certificateName'>

/**
 * The permission that a call requires while authentication is enabled.
 *
 * - `anybody`: none, not even a token.
 * - `user`: any authenticated user.
 * - `keys`: any user. The store checks key permissions when it serves the read or applies the operation.
 * - `root`: a user with the root role.
 */
export type Right = 'anybody' | 'user' | 'keys' | 'root'

/** The properties of a unary RPC that decide whether its handler is called. rpc-row.ts explains them. */
interface Admission {
  readonly right: Right
  readonly kind: 'read' | 'write'
  readonly check: 'local' | 'confirmed'
  readonly reportsRepair?: true | undefined
}

type Handler = (call: Unary, message: Uint8Array) => void

/**
 * Authenticates callers and authorizes their calls. The routes pass every unary call through `admit` before its handler
 * runs. Handlers then propose writes with `submitFor`, and check reads with `forbidden` or `refusal`.
 *
 * A caller is identified by a token or by the name in its TLS certificate. A login returns a JWT if those are
 * configured, and otherwise a simple token (`SessionTokens`). A login without a quorum returns a read-only local token.
 */
export class Access {
  private readonly member: Member
  private readonly jwt: Jwt | undefined
  private readonly sessions: SessionTokens
  /** The tokens of logins without a quorum. */
  readonly localTokens: LocalTokens
  /** Whether a call without a token is identified by the name in its TLS certificate. */
  private readonly byCertificate: boolean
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
    this.byCertificate = usersByCertificate
  }

  /**
   * Returns the caller, or an error if its token is invalid. Only the error has a `type`. Returns undefined if the call
   * has no credentials, or authentication is disabled.
   */
  callerOf(call: Asking): Caller | StoreError | undefined {
    const { users } = this.member.store
    if (!users.enabled) return undefined

    const token = tokenOf(call)
    if (token !== undefined) return this.callerOfToken(token) ?? errors.invalidToken

    const { certificateName: user } = call
    return this.byCertificate && user !== undefined ? { user, revision: users.revision } : undefined
  }

  /** Returns undefined if the token is unknown, forged or expired. */
  private callerOfToken(token: string): Caller | undefined {
    if (isLocalToken(token)) return this.localTokens.callerOf(token)
    if (this.jwt === undefined) return this.sessions.callerOf(token)

    const claims = this.jwt.read(token, this.now())
    return claims === undefined ? undefined : { user: claims.username, revision: claims.revision }
  }

  /** Keeps a token from expiring while a stream that uses it is open, even if the stream is idle. */
  keepTokenAlive(call: Asking & Pick<Streaming, 'isOver'>): void {
    const usesSimpleTokens = this.jwt === undefined && this.member.store.users.enabled
    if (!usesSimpleTokens) return

    const token = tokenOf(call)
    if (token !== undefined) this.sessions.keepAlive(token, call)
  }

  stop(): void {
    this.sessions.stop()
  }

  /** Proposes a validated operation with the caller's name, so that the members check the permissions when they apply it. */
  submitFor(call: Asking, operation: BareOperation, context: StoreContext): void {
    const caller = this.callerOf(call)

    // A `type` marks the error for an invalid token. Like any other result, it is delivered in a later tick.
    if (caller === undefined) this.member.submit(operation, context)
    else if ('type' in caller) setImmediate(() => context.applied(caller))
    else this.member.submit({ type: 'caller', ...caller, operation }, context)
  }

  /** Returns the reason if the caller's current permissions forbid this request. */
  forbidden(call: Asking, request: RangeRequest | PutRequest | TxnRequest): StoreError | undefined {
    return this.refusal(call, (store, caller) => refuseRequest(store, caller, request))
  }

  /** Returns why `rule` refuses the caller in the store's current state, or undefined if the caller is allowed. */
  refusal(call: Asking, rule: Rule): StoreError | undefined {
    if (!this.member.knowsPermissions) return this.unknownPermissions()

    const caller = this.callerOf(call)
    if (caller !== undefined && 'type' in caller) return caller
    return rule(this.member.store, caller)
  }

  /** Returns why the caller lacks `right` in this member's possibly stale state, or undefined if the caller has it. */
  refusalOf(call: Asking, right: Right): StoreError | undefined {
    const { users } = this.member.store
    if (right === 'anybody' || (!users.enabled && this.member.knowsPermissions)) return undefined

    return this.refusal(call, (store, caller) => {
      if (right === 'root') return refuseRoot(store, caller)

      const refused = refuseCaller(store, caller)
      if (refused !== undefined || caller === undefined) return refused

      // As in etcd, a JWT from before the last change to users or roles gives no access to keys. Clients log in again
      // when they get this error.
      const hasOutdatedToken = right === 'keys' && caller.revision < users.revision
      return hasOutdatedToken ? errors.oldUsers : undefined
    })
  }

  /** The refusal of a member that may have forgotten a change to the permissions. Clients then try another member. */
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
   * Passes an authorized call to its handler. This member may not yet know that a user, token or role was added or
   * removed. So it catches up with a linearizable read before it refuses a call or allows a root-only one. A member
   * that has just started does not even know whether authentication is enabled.
   */
  admit(call: Unary, message: Uint8Array, { right, kind, check, reportsRepair }: Admission, handle: Handler): void {
    const { member } = this
    if (right === 'anybody' || (reportsRepair === true && this.showsRepairToAnybody)) return handle(call, message)

    const isWriteWithLocalToken = kind === 'write' && member.store.users.enabled && isLocalToken(tokenOf(call))
    if (isWriteWithLocalToken) return refuse(call, errors.invalidToken, readOnlyToken)

    // The fast path: the local state is enough to admit the call. That holds for a permitted call that does not need
    // root, or, without authentication, for a method whose row trusts the local state.
    const isCertain = member.store.users.enabled
      ? right !== 'root' && this.refusalOf(call, right) === undefined
      : check === 'local'
    if (isCertain && member.knowsPermissions) return handle(call, message)

    // The message is only valid until this function returns.
    const kept = message.slice()
    const admitOrRefuse = (): void => {
      if (call.cancelled) return

      const refused = this.refusalOf(call, right)
      if (refused === undefined) handle(call, kept)
      else refuse(call, refused, refused === errors.noUser ? needsUser : undefined)
    }

    if (kind === 'read' && acceptsStale(call)) return tryToCatchUp(member, admitOrRefuse)

    // Without a leader, reads are checked against local state, so that the member can still report its status.
    member.read(admitOrRefuse, (failure) => (kind === 'read' ? admitOrRefuse() : failCall(call, failure, 'write')))
  }

  /**
   * Issues a token to a user whose password was verified, or refuses the call. `onToken` receives the token once it is
   * valid on all members.
   */
  logIn(call: Unary, user: User, onToken: (token: string) => void): void {
    const { member } = this
    if (this.jwt !== undefined) {
      // The password may have changed during the comparison. For a simple token, the store makes this check.
      const { users } = member.store
      if (!users.enabled) return refuse(call, errors.authOff)

      if (users.users.get(user.name)?.since !== user.since) return refuse(call, errors.wrongPassword)

      const token = this.jwt.make(user.name, users.revision, this.now())
      if (token === undefined) refuse(call, noSigningKey)
      else onToken(token)
      return
    }

    const { token, operation } = this.sessions.make(user)
    member.submit(operation, {
      applied: (result) => (result.type === 'error' ? refuse(call, result) : onToken(token)),
      readable: () => {},
      failed: (failure) => failCall(call, failure, 'read'),
    })
  }
}

/** HTTP libraries and proxies put this scheme before a token (RFC 6750). */
const bearer = /^bearer +/i

function tokenOf(call: Asking): string | undefined {
  const value = call.metadata('token') ?? call.metadata('authorization')
  return value?.replace(bearer, '')
}

const readOnlyToken = 'a token from a login without a quorum is only valid for reads'
const needsUser = 'authentication is enabled: log in, for example with --user NAME:PASSWORD'
const noSigningKey = { code: Code.unknown, message: 'auth: token signing attempted with verify-only key' }
