import { Code, GrpcError } from 'synod/internal/grpc'
import type { ResponseHeader, WatchResponse } from 'synod/internal/wire'
import { mayTryAnotherMember } from '../cluster/member-errors.ts'
import { Compacted, Rejected } from '../errors.ts'
import { isTokenRefusal } from '../cluster/login.ts'
import { isFromOtherCluster } from '../cluster/timeline.ts'
import type { Timeline } from '../cluster/timeline.ts'
import { ChangeQueue, type Changes } from './change-queue.ts'
import type { Followed, Watcher, WatchStream } from './watch-stream.ts'

/**
 * The watch at one member. It is a queue between the stream, which calls `take` with each response, and the consumer,
 * which calls `next`.
 *
 * The stream is shared with other watches, so it cannot be paused when this consumer falls behind. Instead, this watch
 * is "suspended": it ends, the consumer works through the queue, and a new watch continues from `nextRevision`.
 */
export class MemberWatch implements Watcher {
  /** The range of keys to watch, and the first revision to report. */
  readonly followed: Followed
  /** The revision at which the next watch should continue. 0 means from now on. */
  nextRevision: number
  /** Whether the watch was canceled because its consumer fell behind. */
  isSuspended = false
  private readonly stream: WatchStream
  /** The header of the latest response. */
  private header: ResponseHeader | undefined
  /**
   * The cluster's unbroken history of revisions, to which this watch belongs. It ends if the cluster is recovered from
   * older data or replaced, because revisions are then used again for other changes. Set by `joinTimeline`.
   */
  private timeline: Timeline | undefined
  private readonly queue = new ChangeQueue()
  private isOver = false
  /** The error that the consumer gets after the queued changes. Undefined if another watch may continue instead. */
  private failure: Error | undefined
  /** Resumes the consumer if it is waiting in `created` or `next`. */
  private wake: () => void = () => undefined

  constructor(stream: WatchStream, followed: Followed) {
    this.stream = stream
    this.followed = followed
    this.nextRevision = followed.startRevision
    stream.add(this)
  }

  /** Waits for the member to accept the watch. Returns undefined if another member should be tried. */
  async created(): Promise<ResponseHeader | undefined> {
    while (this.header === undefined && !this.isOver) await this.waitForWake()
    if (this.header === undefined && this.failure !== undefined) throw this.failure
    return this.header
  }

  /** From now on, the watch tells the timeline which revisions it has seen, and stops as soon as the timeline ends. */
  joinTimeline(timeline: Timeline): void {
    if (timeline.end !== undefined) {
      this.stop()
      return
    }

    this.timeline = timeline
    timeline.listeners.add(this.stop)
    if (this.header !== undefined) timeline.record(this.header)
  }

  private waitForWake(): Promise<void> {
    return new Promise((resolve) => {
      this.wake = resolve
    })
  }

  /** Waits for the next changes. Returns undefined when this watch has ended, and another one should continue. */
  async next(): Promise<Changes | undefined> {
    while (this.queue.isEmpty && !this.isOver) await this.waitForWake()
    const oldest = this.queue.shift()
    if (oldest === undefined && this.failure !== undefined) throw this.failure
    return oldest
  }

  /** Ends the watch, and discards the queued changes. */
  readonly stop = (): void => {
    this.timeline?.listeners.delete(this.stop)
    this.queue.clear()
    this.end(undefined)
  }

  /** Called by the stream with each response for this watch. */
  take(response: WatchResponse, encodedBytes: number): void {
    const { header, canceled, compactRevision, cancelReason } = response
    // Before the first response, the cluster's ID is 0, which means unknown and matches any cluster.
    const clusterId = this.header?.clusterId ?? 0n

    if (isFromOtherCluster(header, clusterId)) {
      // A proxy may keep the stream open while the cluster behind it is replaced. The next watch then detects that.
      this.end(undefined)
    } else if (compactRevision > 0) {
      // The member sets `compactRevision` only if the wanted revision has been compacted.
      this.end(new Compacted(this.nextRevision, compactRevision))
    } else if (canceled) {
      this.handleRefusal(reasonIn(cancelReason), Code.cancelled)
    } else {
      this.accept(response, encodedBytes)
    }
  }

  /** Handles a response that confirms the watch, or carries events or a progress notification. */
  private accept(response: WatchResponse, encodedBytes: number): void {
    const { header, created } = response
    this.header = header
    this.timeline?.record(header)

    if (created) {
      // A watch from now on (revision 0) learns here at which revision it starts.
      if (this.nextRevision === 0) this.nextRevision = header.revision + 1
      this.wake()
      return
    }

    // The consumer has fallen behind. Drop this response, which the next watch will receive again.
    if (this.queue.isFull) {
      this.isSuspended = true
      this.end(undefined)
      return
    }

    // A large batch of changes arrives in fragments. `add` returns the batch once it has the last of them.
    const completed = this.queue.add(response, encodedBytes)
    if (completed === undefined) return

    this.nextRevision = Math.max(this.nextRevision, completed.revision + 1)
    this.wake()
  }

  /** Called by the stream when it ends. A failure of the member or the connection lets the watch resume elsewhere. */
  streamEnded(error: Error | undefined): void {
    if (!(error instanceof GrpcError)) this.end(error)
    else if (mayResumeElsewhere(error)) this.end(undefined)
    else this.handleRefusal(error.message, error.code)
  }

  /** Fails the watch, unless the member has only refused its auth token, and the client can log in again. */
  private handleRefusal(reason: string, code: number): void {
    const canLogInAgain = isTokenRefusal(reason) && this.stream.renewLogin()
    this.end(canLogInAgain ? undefined : new Rejected(reason, code))
  }

  /** Ends this watch. Without a failure, the iteration continues with another one. */
  private end(failure: Error | undefined): void {
    if (this.isOver) return
    this.isOver = true
    this.failure = failure
    this.stream.remove(this)
    this.wake()
  }
}

/** Strips the prefix that servers add to some cancel reasons, which is Go's format for a gRPC status. */
function reasonIn(cancelReason: string): string {
  return cancelReason.replace(/^rpc error: code = \w+ desc = /, '') || 'the watch was canceled'
}

/** The codes with which a stream ends when its member or connection fails. */
const resumableCodes: ReadonlySet<number> = new Set([
  Code.cancelled,
  Code.unknown,
  Code.deadlineExceeded,
  Code.internal,
  Code.unavailable,
])

/** Whether the watch may be able to resume on another member. */
function mayResumeElsewhere(error: GrpcError): boolean {
  return resumableCodes.has(error.code) || mayTryAnotherMember(error)
}
