/**
 * Measures how long a peer has been sending one and the same frame or header block, so that the connection can time
 * out a peer that never finishes. Only the start of another frame or block counts as progress. Otherwise a peer could
 * hold the connection by trickling bytes, or by continuing one header block forever (CVE-2024-27316).
 */
export class FrameProgress {
  /** The number of frames so far, except those that continue a header block. The connection increments it. */
  begun = 0
  /** The value of `begun` at the previous check. If the two differ, the peer has made progress. */
  private begunAtLastCheck = 0
  /** The time of the last check that found progress, or found nothing unfinished. */
  private unfinishedSince: number

  constructor(now: number) {
    this.unfinishedSince = now
  }

  /**
   * Checks for progress, and returns for how many milliseconds the same frame or block has been unfinished, or 0 if
   * none is. `unfinished` says whether one is incomplete now. Call this regularly, because only a check notices
   * progress.
   */
  measureUnfinished(now: number, unfinished: boolean): number {
    if (!unfinished || this.begun !== this.begunAtLastCheck) {
      this.begunAtLastCheck = this.begun
      this.unfinishedSince = now
    }
    return now - this.unfinishedSince
  }
}
