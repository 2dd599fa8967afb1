import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Caller, User } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'

const prefix = 'local.'

/**
 * A normal login writes to the log, which needs a quorum. These tokens let a user log in and read without one. They are
 * not replicated: only the process that issued a token accepts it, and only for reads.
 *
 * The password was checked against this member's state, which may be stale. That is safe because the token gives access
 * only to the same stale state, and stops working as soon as the member applies a change to the user.
 *
 * A token has the form `local.NAME.SINCE.EXPIRY.SIGNATURE`:
 *
 *   NAME       the user's name, in base64url
 *   SINCE      the version of the user's password, which changes with the password or if the user is created again
 *   EXPIRY     a Unix time in milliseconds
 *   SIGNATURE  an HMAC of the three, with a secret that only this process knows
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

    // Sign the token's claims again. The result is the same token only if this process has issued it.
    const given = Buffer.from(token)
    const expected = Buffer.from(this.sign(`${name}.${since}.${expiry}`))
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined

    const { users: usersByName, revision } = this.member.store.users
    const user = usersByName.get(Buffer.from(name, 'base64url').toString())
    if (user?.since !== Number(since) || this.now() >= Number(expiry)) return undefined

    // The user is unchanged, so the token counts as issued at the current revision of the users and roles.
    return { user: user.name, revision }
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
