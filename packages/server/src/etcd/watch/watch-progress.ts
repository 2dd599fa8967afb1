import { startInterval } from 'synod/internal/runtime'
import type { WatchAnswer } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { noId, type ClientWatch } from './client-watch.ts'

/** The parts of the server that are used here: its settings, and the watches of all streams. */
type Parts = Needs<'config' | 'watches'>

/** The stream whose progress is reported. */
interface ReportingStream {
  /** Whether the client has stopped reading its responses. */
  readonly isCongested: boolean
  /** Sends a response without events. Its header has the store's newest revision. */
  answer(answer: WatchAnswer): void
}

/**
 * Sends the progress responses of one watch stream. Such a response says that the client has received all events up to
 * its revision, so it must never be sent for a watch that is behind. There are two kinds:
 *
 * - The client may request one for the whole stream. It is sent when all of the stream's watches have caught up.
 * - A watch may ask for periodic notifications. It gets one after each interval in which it has had no events.
 */
export class WatchProgress {
  private readonly etcd: Parts
  private readonly stream: ReportingStream
  private readonly clientWatches: ReadonlyMap<bigint, ClientWatch>
  /** Whether a request is waiting for the watches to catch up. */
  private isRequested = false
  private notificationTimer: NodeJS.Timeout | undefined

  /** `clientWatches` is the stream's own map, which the stream keeps up to date. */
  constructor(etcd: Parts, stream: ReportingStream, clientWatches: ReadonlyMap<bigint, ClientWatch>) {
    this.etcd = etcd
    this.stream = stream
    this.clientWatches = clientWatches
  }

  /** Takes the client's request. If several requests have to wait, they share one response. */
  request(): void {
    this.isRequested = true
    this.answerRequest()
  }

  /** Responds to a waiting request, if possible. A stream without watches has no progress, so its request waits. */
  answerRequest(): void {
    if (!this.isRequested || this.stream.isCongested || this.clientWatches.size === 0) return

    for (const clientWatch of this.clientWatches.values()) if (!this.isCurrent(clientWatch)) return
    this.isRequested = false
    // `noId` marks the response as one for the whole stream.
    this.stream.answer({ watchId: noId })
  }

  /** Starts the periodic notifications, unless they are running already. */
  startNotifying(): void {
    if (this.notificationTimer !== undefined) return

    // Add jitter, so that a member's streams do not all send at once.
    const interval = this.etcd.config.watchProgressInterval * (1 + Math.random() / 10)
    this.notificationTimer = startInterval(() => this.notify(), interval)
  }

  stop(): void {
    clearInterval(this.notificationTimer)
  }

  private notify(): void {
    for (const clientWatch of this.clientWatches.values()) {
      // `progressNotify` is the option with which the client has asked for notifications.
      if (!clientWatch.progressNotify) continue

      const isDue = !clientWatch.hadEvents && !this.stream.isCongested
      if (isDue && this.isCurrent(clientWatch)) this.stream.answer({ watchId: clientWatch.id })
      clientWatch.hadEvents = false
    }
  }

  /** Whether the watch has been sent all its events up to the store's newest revision. */
  private isCurrent({ storeWatch }: ClientWatch): boolean {
    // The store feeds each client's watch through a watch of its own, and knows how far that has got.
    const storeWatches = this.etcd.watches.watches
    return storeWatch !== undefined && storeWatches.isCurrent(storeWatch)
  }
}
