import type { WatchedEvent, WatchResponse } from 'synod/internal/wire'

/** The events of complete revisions, in order. If there are none, nothing has changed up to `revision`. */
export interface Changes {
  readonly events: readonly WatchedEvent[]
  readonly revision: number
}

/** The queue is full once its changes take this much memory. */
const queuedBytesMax = 1024 * 1024
/** Roughly the memory of a decoded response or event, beyond its encoded size. */
const overheadBytes = 256

/**
 * The changes that a watch has received, and its consumer has not asked for yet.
 *
 * A member splits a large response into fragments. The queue holds their events back until the last fragment, so that
 * the consumer never sees only part of a revision.
 */
export class ChangeQueue {
  /** Oldest first. */
  private readonly queued: { readonly changes: Changes; readonly bytes: number }[] = []
  private queuedBytes = 0
  /** The events so far of a response whose last fragment has not arrived. */
  private partialEvents: WatchedEvent[] = []
  private partialBytes = 0

  get isEmpty(): boolean {
    return this.queued.length === 0
  }

  get isFull(): boolean {
    return this.queuedBytes >= queuedBytesMax
  }

  /** Adds a response. Returns the changes that it completes, or undefined if more fragments follow. */
  add({ header, events, fragment }: WatchResponse, encodedBytes: number): Changes | undefined {
    for (const event of events) this.partialEvents.push(event)
    this.partialBytes += encodedBytes + overheadBytes * (events.length + 1)
    if (fragment) return undefined

    // A response without events is a progress notification, whose header says how far nothing has changed.
    const revision = this.partialEvents.at(-1)?.kv.modRevision ?? header.revision
    const changes = { events: this.partialEvents, revision }
    this.queued.push({ changes, bytes: this.partialBytes })
    this.queuedBytes += this.partialBytes
    this.partialEvents = []
    this.partialBytes = 0
    return changes
  }

  /** Removes and returns the oldest changes. */
  shift(): Changes | undefined {
    const oldest = this.queued.shift()
    this.queuedBytes -= oldest?.bytes ?? 0
    return oldest?.changes
  }

  clear(): void {
    this.queued.length = 0
    this.queuedBytes = 0
  }
}
