/**
 * Divides an amount of memory among messages. Sizes are estimates, in bytes. "Memory" in README.md has the rules.
 *
 * @module
 */

/** One holder's part of a budget. Only that budget changes it. */
export interface Share {
  readonly budget: Budget
  bytes: number
}

interface Claim {
  readonly bytes: number
  readonly grant: () => void
}

/** While claims wait, a share that has made none may grow to this part of the budget. */
const partBesideClaims = 1 / 8

export class Budget {
  /** All shares but the exempt one fit into this together, unless one has overdrawn it. */
  readonly size: number
  /** The total of all shares. */
  used = 0
  /**
   * The one share that may have any size. It never waits, so the others can keep what they have while they wait. There
   * is always one while claims wait.
   */
  private exempt: Share | undefined
  /** The oldest is first. */
  private readonly claims = new Map<Share, Claim>()

  constructor(size: number) {
    this.size = size
  }

  get waiting(): number {
    return this.claims.size
  }

  newShare(): Share {
    return { budget: this, bytes: 0 }
  }

  /** Changes a share at once, even if that overdraws the budget. */
  resize(share: Share, bytes: number): void {
    const shrinks = bytes < share.bytes
    if (!this.hasRoom(share, bytes)) this.exempt ??= share

    this.setBytes(share, bytes)
    if (shrinks && share === this.exempt && this.used <= this.size) this.exempt = undefined
    this.grantClaims()
  }

  /** Like `resize`, but returns false instead of overdrawing the budget, or of taking much of it while claims wait. */
  tryResize(share: Share, bytes: number): boolean {
    // Otherwise each of many large queries would fill the budget, only to be stopped shortly before its end.
    const mustClaim = this.waiting > 0 && share !== this.exempt && bytes > this.size * partBesideClaims
    const isPossible = this.exempt === undefined || (this.hasRoom(share, bytes) && !mustClaim)

    if (isPossible) this.resize(share, bytes)
    return isPossible
  }

  /** Resolves once the share has at least this size or is exempt, or once the claim is withdrawn. */
  claim(share: Share, bytes: number): Promise<void> {
    return new Promise((grant) => {
      this.claims.set(share, { bytes, grant })
      this.grantClaims()
    })
  }

  /** Ends a share's wait, if it is waiting. */
  withdrawClaim(share: Share): void {
    this.claims.get(share)?.grant()
    this.claims.delete(share)
  }

  /** Empties a share, and ends its wait or its exemption. */
  release(share: Share): void {
    this.withdrawClaim(share)

    // Most messages are small, and must not pay for a look at all the claims.
    if (share === this.exempt) this.exempt = undefined
    else if (share.bytes === 0) return

    this.resize(share, 0)
  }

  private setBytes(share: Share, bytes: number): void {
    this.used += bytes - share.bytes
    share.bytes = bytes
  }

  private hasRoom(share: Share, bytes: number): boolean {
    if (share === this.exempt || bytes <= share.bytes) return true

    const others = this.used - share.bytes - (this.exempt?.bytes ?? 0)
    return others + bytes <= this.size
  }

  /** A claim that fits passes the older ones. Those do not starve, because they become exempt in their order. */
  private grantClaims(): void {
    for (const [share, { bytes }] of this.claims) {
      if (this.hasRoom(share, bytes)) this.setBytes(share, Math.max(bytes, share.bytes))
      else if (this.exempt === undefined) this.exempt = share
      else continue

      this.withdrawClaim(share)
    }
  }
}

export function release(share: Share | undefined): void {
  share?.budget.release(share)
}
