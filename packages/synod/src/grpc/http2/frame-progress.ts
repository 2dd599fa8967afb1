/**
 * Measures how long a peer has been sending one frame or header block. Only the start of another frame or block counts
 * as progress. Trickled bytes do not, and neither do the CONTINUATION frames of an endless block (CVE-2024-27316).
 */
export class FrameProgress {
  /** The connection increments this for each frame, except for those that continue a header block. */
  begun = 0
  private begunAtLastCheck = 0
  private unfinishedSince: number

  constructor(now: number) {
    this.unfinishedSince = now
  }

  /**
   * Returns for how many milliseconds the same frame or block has been unfinished, or 0 if none is. `unfinished` says
   * whether one is incomplete now. The connection must call this regularly, because progress is noticed only here.
   */
  unfinishedFor(now: number, unfinished: boolean): number {
    if (!unfinished || this.begun !== this.begunAtLastCheck) {
      this.begunAtLastCheck = this.begun
      this.unfinishedSince = now
    }
    return now - this.unfinishedSince
  }
}
