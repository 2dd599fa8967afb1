/**
 * Divides an amount of memory among messages. Sizes are estimates, in bytes.
 *
 * @module
 */

interface Claim {
  readonly bytes: number
  readonly grant: () => void
}

export class Budget {
  readonly size: number
  used = 0
  /** They are granted in their order. */
  private readonly claims = new Map<Share, Claim>()
  /** The shares that have begun while a claim was waiting. */
  private readonly overtakers = new Set<Share>()

  constructor(size: number) {
    this.size = size
  }

  get waiting(): number {
    return this.claims.size
  }

  isWaiting(share: Share): boolean {
    return this.claims.has(share)
  }

  newShare(): Share {
    return { bytes: 0 }
  }

  /** Changes a share at once, even if that overdraws the budget. */
  resize(share: Share, bytes: number): void {
    if (bytes === 0) this.overtakers.delete(share)
    else if (share.bytes === 0 && this.claims.size > 0) this.overtakers.add(share)

    this.used += bytes - share.bytes
    share.bytes = bytes
    this.grantClaims()
  }

  /** Like `resize`, but only if there is room, and the oldest claim does not need it. */
  tryResize(share: Share, bytes: number): boolean {
    const isPossible = bytes <= share.bytes || (this.hasRoom(share, bytes) && !this.delaysOldestClaim(share, bytes))

    if (isPossible) this.resize(share, bytes)
    return isPossible
  }

  /** Empties a share, so that nobody can be waiting for it, and resolves once it has this size or the claim is withdrawn. */
  claim(share: Share, bytes: number): Promise<void> {
    return new Promise((grant) => {
      this.claims.set(share, { bytes, grant })
      this.resize(share, 0)
    })
  }

  /** Ends a share's wait, if it is waiting. */
  withdrawClaim(share: Share): void {
    this.claims.get(share)?.grant()
    this.claims.delete(share)
    this.grantClaims()
  }

  /** A share that is larger than the budget must be the only one. */
  private hasRoom(share: Share, bytes: number): boolean {
    const others = this.used - share.bytes
    return others === 0 || others + bytes <= this.size
  }

  /** The claim must fit beside all its overtakers, so that it waits only for the shares that were there before it. */
  private delaysOldestClaim(share: Share, bytes: number): boolean {
    const [oldest] = this.claims.values()
    const isOvertaking = share.bytes === 0 || this.overtakers.has(share)
    if (oldest === undefined || !isOvertaking) return false

    let overtakingBytes = bytes - share.bytes
    for (const overtaker of this.overtakers) overtakingBytes += overtaker.bytes
    return overtakingBytes + oldest.bytes > this.size
  }

  private grantClaims(): void {
    for (const [share, { bytes, grant }] of this.claims) {
      if (!this.hasRoom(share, bytes)) return

      this.claims.delete(share)
      this.used += bytes
      share.bytes = bytes
      grant()
    }
  }

  /** Counts memory that is already in use, until the returned function is called. */
  charge(bytes: number): () => void {
    const share = this.newShare()
    this.resize(share, bytes)
    return () => this.resize(share, 0)
  }
}

/** One holder's part of a budget. Only the budget changes it. */
export interface Share {
  bytes: number
}
