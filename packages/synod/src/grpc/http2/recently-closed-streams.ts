/** How many streams are remembered. Frames on older ones are treated as on any closed stream. */
const streamsMax = 1000

/** Streams that were closed here while the peer was still sending. Its frames in flight are not errors. */
export class RecentlyClosedStreams {
  private readonly ids = new Set<number>()

  add(streamId: number): void {
    this.ids.add(streamId)
    if (this.ids.size <= streamsMax) return

    // A set iterates in order of insertion.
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
