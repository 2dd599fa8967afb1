/** How many streams are remembered. Frames on older ones are treated as on any closed stream. */
const streamsMax = 1000

/**
 * The IDs of the streams that this side of an HTTP/2 connection closed while the peer was still sending. The peer may
 * have frames in flight for them, which the connection must ignore instead of treating them as errors (RFC 9113 §5.1).
 */
export class RecentlyClosedStreams {
  private readonly ids = new Set<number>()

  add(streamId: number): void {
    this.ids.add(streamId)
    if (this.ids.size <= streamsMax) return

    // Forget the oldest ID. A set iterates in order of insertion, so that is the first one.
    for (const oldest of this.ids) {
      this.ids.delete(oldest)
      return
    }
  }

  has(streamId: number): boolean {
    return this.ids.has(streamId)
  }

  delete(streamId: number): void {
    this.ids.delete(streamId)
  }
}
