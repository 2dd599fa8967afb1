import type { Milliseconds, NodeId } from '../../core/index.ts'

/** The initial length of a turn, which is the time that one peer gets to send the whole snapshot. */
const firstTurn: Milliseconds = 10_000
const stallFactorMax = 8

/**
 * Chooses the peer from which a member of a Byzantine cluster fetches a snapshot. A faulty peer may send slowly,
 * endlessly or incorrectly, and then offer again at once. The next sender is therefore one of the offering peers that
 * have failed least often.
 */
export class SenderTurns {
  /** The length of a turn. It doubles each time a turn runs out, so that an honest peer eventually has enough time. */
  length: Milliseconds = firstTurn
  /** Multiplies the time for which a sender may be silent before it is replaced. It doubles with each such stall. */
  stallFactor = 1
  private readonly offerLasts: Milliseconds
  private readonly offeredAt = new Map<NodeId, Milliseconds>()
  private readonly failures = new Map<NodeId, number>()

  /** A peer counts as offering for `offerLasts` after its last offer. */
  constructor(offerLasts: Milliseconds) {
    this.offerLasts = offerLasts
  }

  offered(peer: NodeId, now: Milliseconds): void {
    this.offeredAt.set(peer, now)
  }

  /** Whether no peer that is still offering has failed less often than this one. */
  isNext(peer: NodeId, now: Milliseconds): boolean {
    const failures = this.failures.get(peer) ?? 0
    for (const [other, offeredAt] of this.offeredAt) {
      const isOffering = now - offeredAt <= this.offerLasts
      if (isOffering && (this.failures.get(other) ?? 0) < failures) return false
    }
    return true
  }

  /** Counts a failed fetch against its sender, whatever the cause. */
  failed(peer: NodeId): void {
    this.failures.set(peer, (this.failures.get(peer) ?? 0) + 1)
  }

  /** Called in addition to `failed`, if the sender's turn ended before the snapshot was complete. */
  ranOutOfTime(): void {
    this.length *= 2
  }

  /** Called in addition to `failed`, if the sender was silent for too long. */
  stalled(): void {
    this.stallFactor = Math.min(2 * this.stallFactor, stallFactorMax)
  }

  succeeded(): void {
    this.length = firstTurn
    this.stallFactor = 1
    this.failures.clear()
    this.offeredAt.clear()
  }
}
