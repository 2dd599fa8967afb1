import { hash, randomBytes } from 'node:crypto'
import type { Caller, Session, User } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'

const ignore = (): void => {}

/**
 * A token must stay valid for the TTL after each use. So that not every use needs a renewal in the log, a renewal
 * grants the TTL plus some slack. The slack is a tenth of the TTL, but at most this many milliseconds.
 *
 * The cap makes active tokens renew often even with a long TTL. That protects them, because a store with too many
 * sessions evicts those that were renewed longest ago.
 */
const slackMaxMs = 30_000
/** The longest interval at which open streams renew their tokens and failed renewals are retried. */
const tickMaxMs = 1000

interface OpenCall {
  readonly isOver: boolean
}

/**
 * Simple tokens, which are random strings. Logins and renewals go through the log, so a token is valid on every member
 * and across restarts. The log and the snapshots hold only token hashes, which cannot be used to log in.
 *
 * The store keeps a _session_ for each token, whose ID is the token's hash. The session's field `until` is its expiry,
 * in Unix milliseconds. A token stays valid for at least the TTL after its last use on any member. For example, with a
 * TTL of 300 s and a slack of 30 s:
 *
 *     time    event                  `until`   why
 *     0 s     login                  330 s     the TTL plus the slack
 *     20 s    use                    330 s     a full TTL is still left, so nothing is proposed
 *     100 s   use                    430 s     less than a TTL is left, so a renewal goes through the log
 *     200 s   use without a quorum   430 s     the renewal fails
 *
 * After the last step, this member accepts the token until 500 s anyway (`localExpiries`), and retries the renewal.
 */
export class SessionTokens {
  private readonly member: Pick<LocalMember, 'store' | 'submit'>
  private readonly ttlMs: number
  private readonly slackMs: number
  private readonly now: () => number
  /** Sessions with a renewal in flight. */
  private readonly renewing = new Set<string>()
  /**
   * If a session is used here but its renewal has not reached the log, for example without a quorum, this member still
   * honors the use. This map has the expiry that it has promised for each such session.
   */
  private readonly localExpiries = new Map<string, number>()
  /** The open streams of each session. */
  private readonly openStreams = new Map<string, Set<OpenCall>>()
  private timer: NodeJS.Timeout | undefined
  private isStopped = false

  constructor(member: Pick<LocalMember, 'store' | 'submit'>, ttlMs: number, now: () => number) {
    this.member = member
    this.ttlMs = ttlMs
    this.slackMs = Math.min(Math.ceil(ttlMs / 10), slackMaxMs)
    this.now = now
  }

  /** Returns a new token, and the operation that registers it. */
  make({ name, since }: Pick<User, 'name' | 'since'>): {
    readonly token: string
    readonly operation: ReturnType<SessionTokens['sessionOperation']>
  } {
    const token = randomBytes(24).toString('base64url')
    return { token, operation: this.sessionOperation(idOf(token), name, since) }
  }

  /**
   * The operation that creates or renews a session. `since` is the revision at which the user's password was set, so
   * that a change of the password ends the session.
   */
  private sessionOperation(id: string, user: string, since: number) {
    const now = this.now()
    return { type: 'session', id, user, since, until: now + this.ttlMs + this.slackMs, now } as const
  }

  /**
   * Returns the token's user, with the current revision of the users and roles, and renews the token. Returns undefined
   * if the token is unknown or has expired.
   */
  callerOf(token: string): Caller | undefined {
    return this.callerOfSession(idOf(token))
  }

  /** Like `callerOf`, for the token's hash. */
  callerOfSession(id: string): Caller | undefined {
    const user = this.recordUse(id)
    return user === undefined ? undefined : { user: user.name, revision: this.member.store.users.revision }
  }

  /** Counts the token as used until the call is over. */
  keepAlive(token: string, call: OpenCall): void {
    const id = idOf(token)
    const calls = this.openStreams.get(id) ?? new Set<OpenCall>()
    calls.add(call)
    this.openStreams.set(id, calls)

    this.startTimer()
  }

  stop(): void {
    this.isStopped = true
    clearInterval(this.timer)
  }

  /** Records a use of the session, and returns its user. Returns undefined if the session is unknown or has expired. */
  private recordUse(id: string): User | undefined {
    const { users, sessions } = this.member.store.users
    const session = sessions.get(id)
    if (session === undefined) return undefined

    const now = this.now()
    // Once the slack is used up, the expiry in the log no longer covers a full TTL from now.
    const needsRenewal = session.until < now + this.ttlMs
    if (needsRenewal) {
      const expiry = Math.max(session.until, this.localExpiries.get(id) ?? 0)
      if (expiry <= now) return undefined

      this.localExpiries.set(id, now + this.ttlMs)
      this.startTimer()
      this.renew(session)
    }

    return users.get(session.user)
  }

  /** Proposes a later expiry for the session. The outcome is ignored, because `tick` retries until the log has it. */
  private renew({ id, user: name }: Session): void {
    const user = this.member.store.users.users.get(name)
    if (user === undefined || this.renewing.has(id)) return

    this.renewing.add(id)
    const done = (): void => void this.renewing.delete(id)
    const renewal = this.sessionOperation(id, name, user.since)
    this.member.submit(renewal, { applied: done, readable: ignore, failed: done })
  }

  private startTimer(): void {
    if (this.isStopped) return
    this.timer ??= setInterval(() => this.tick(), Math.min(this.slackMs, tickMaxMs)).unref()
  }

  private tick(): void {
    // An open stream counts as a use of its token.
    for (const [id, calls] of this.openStreams) {
      this.recordUse(id)
      for (const call of calls) if (call.isOver) calls.delete(call)
      if (calls.size === 0) this.openStreams.delete(id)
    }

    // Retry the renewals that have not reached the log, unless the session is gone or the promised time has passed.
    for (const [id, until] of this.localExpiries) {
      const session = this.member.store.users.sessions.get(id)
      const isPending = session !== undefined && session.until < until && this.now() < until
      if (isPending) this.renew(session)
      else this.localExpiries.delete(id)
    }

    const hasWorkLeft = this.openStreams.size + this.localExpiries.size > 0
    if (hasWorkLeft) return
    clearInterval(this.timer)
    this.timer = undefined
  }
}

/** The ID of a token's session. */
export function idOf(token: string): string {
  return hash('sha256', token, 'base64url')
}
