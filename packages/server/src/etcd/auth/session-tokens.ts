import { hash, randomBytes } from 'node:crypto'
import type { Caller, Session, User } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'

const ignore = (): void => {}

/**
 * A session's expiry in the log is later than the TTL requires, so that not every use needs a renewal. This slack is a
 * tenth of the TTL, but at most this many milliseconds. The limit makes active tokens renew often, which matters
 * because a store with too many sessions evicts those that were renewed longest ago.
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
 * The store keeps a session for each token, under the token's hash. `until` is its expiry, in Unix milliseconds.
 * A token stays valid for at least the TTL after its last use on any member.
 */
export class SessionTokens {
  private readonly member: Pick<LocalMember, 'store' | 'submit'>
  private readonly ttlMs: number
  private readonly slackMs: number
  private readonly now: () => number
  /** Sessions with a renewal in flight. */
  private readonly renewing = new Set<string>()
  /**
   * The expiry of sessions that were used here but whose renewal is not in the log yet, for example without a quorum.
   */
  private readonly extended = new Map<string, number>()
  /** The open streams of each session. */
  private readonly streams = new Map<string, Set<OpenCall>>()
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

  /** The operation that creates or renews a session. `since` is the version of the user's password. */
  private sessionOperation(id: string, user: string, since: number) {
    const now = this.now()
    return { type: 'session', id, user, since, until: now + this.ttlMs + this.slackMs, now } as const
  }

  /** Returns the token's user, and renews the token. Returns undefined if the token is unknown or has expired. */
  callerOf(token: string): Caller | undefined {
    const user = this.use(idOf(token))
    return user === undefined ? undefined : { user: user.name, revision: this.member.store.users.revision }
  }

  /** Counts the token as used until the call is over. */
  keepAlive(token: string, call: OpenCall): void {
    const id = idOf(token)
    const calls = this.streams.get(id) ?? new Set<OpenCall>()
    calls.add(call)
    this.streams.set(id, calls)

    this.startTimer()
  }

  stop(): void {
    this.isStopped = true
    clearInterval(this.timer)
  }

  /** Records a use of the session, and returns its user. Returns undefined if the session is unknown or has expired. */
  private use(id: string): User | undefined {
    const { users, sessions } = this.member.store.users
    const session = sessions.get(id)
    if (session === undefined) return undefined

    const now = this.now()
    const needsRenewal = session.until < now + this.ttlMs
    if (needsRenewal) {
      const expiry = Math.max(session.until, this.extended.get(id) ?? 0)
      if (expiry <= now) return undefined

      this.extended.set(id, now + this.ttlMs)
      this.startTimer()
      this.renew(session)
    }

    return users.get(session.user)
  }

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
    for (const [id, calls] of this.streams) {
      this.use(id)
      for (const call of calls) if (call.isOver) calls.delete(call)
      if (calls.size === 0) this.streams.delete(id)
    }

    // Retry the renewals that have not reached the log.
    for (const [id, until] of this.extended) {
      const session = this.member.store.users.sessions.get(id)
      const needsNoRetry = session === undefined || session.until >= until || until <= this.now()
      if (needsNoRetry) this.extended.delete(id)
      else this.renew(session)
    }

    const hasWorkLeft = this.streams.size + this.extended.size > 0
    if (hasWorkLeft) return
    clearInterval(this.timer)
    this.timer = undefined
  }
}

function idOf(token: string): string {
  return hash('sha256', token, 'base64url')
}
