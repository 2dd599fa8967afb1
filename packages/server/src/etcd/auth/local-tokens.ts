import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Caller, User } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'

const prefix = 'local.'

/**
 * Tokens for logins without a quorum. They are not replicated: only the process that issued one accepts it, and only
 * for reads.
 *
 * The password was checked against this member's state, which may be stale. That is safe because the token gives access
 * to the same state, and stops working as soon as the member applies a change to the user.
 *
 * A token is `local.NAME.SINCE.EXPIRY.SIGNATURE`: the user's name in base64url, the user's `since` at the login, the
 * expiry in Unix milliseconds, and an HMAC of those three. `since` is the version of the user's password: it differs
 * once the password has changed or the user has been created again.
 */
export class LocalTokens {
  private readonly member: Pick<LocalMember, 'store'>
  private readonly ttlMs: number
  private readonly now: () => number
  private readonly secret: Buffer = randomBytes(32)

  constructor(member: Pick<LocalMember, 'store'>, ttlMs: number, now: () => number) {
    this.member = member
    this.ttlMs = ttlMs
    this.now = now
  }

  make({ name, since }: Pick<User, 'name' | 'since'>): string {
    const encodedName = Buffer.from(name).toString('base64url')
    const expiry = Math.floor(this.now() + this.ttlMs)
    return this.sign(`${encodedName}.${since}.${expiry}`)
  }

  /** Returns undefined if the token is forged or expired, or if its user has changed. */
  callerOf(token: string): Caller | undefined {
    const [, name = '', since, expiry] = token.split('.', 4)

    const given = Buffer.from(token)
    const expected = Buffer.from(this.sign(`${name}.${since}.${expiry}`))
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined

    const { users } = this.member.store
    const user = users.users.get(Buffer.from(name, 'base64url').toString())
    if (user?.since !== Number(since) || this.now() >= Number(expiry)) return undefined

    return { user: user.name, revision: users.revision }
  }

  /** Returns the whole token for `NAME.SINCE.EXPIRY`. */
  private sign(claims: string): string {
    const signature = createHmac('sha256', this.secret).update(claims).digest('base64url')
    return `${prefix}${claims}.${signature}`
  }
}

export function isLocalToken(token: string | undefined): boolean {
  return token?.startsWith(prefix) === true
}
