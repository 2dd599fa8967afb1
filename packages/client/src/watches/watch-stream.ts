import type { ClientStream, GrpcChannel } from 'synod/internal/grpc'
import {
  readWatchResponse,
  writeWatchCancel,
  writeWatchCreate,
  ProtoReader,
  ProtoWriter,
  WireError,
} from 'synod/internal/wire'
import type { WatchCreate, WatchResponse } from 'synod/internal/wire'
import { healthCheckMs } from '../cluster/connection.ts'
import { requireLeader } from '../errors.ts'

/** The range to watch, and the first revision to report. Revision 0 means from now on. */
export type Followed = Pick<WatchCreate, 'key' | 'rangeEnd' | 'startRevision' | 'prevKv'>

/** One watch on a shared stream. */
export interface Watcher {
  readonly followed: Followed
  /** Receives each response for this watch, with its encoded size. */
  take(response: WatchResponse, bytes: number): void
  /** The stream has ended, with the error if there was one. */
  streamEnded(error: Error | undefined): void
}

/** What a stream needs from the client that opens it. */
interface WatchStreamOwner {
  /** Whether a create request may be sent before the previous one has its response. */
  readonly pipelines: boolean
  /** Called on finding that the endpoint ignores the watch IDs that a client chooses, as etcd's gRPC proxy does. */
  idsIgnored(): void
  /** The stream has ended although it had watches, so the client should prefer another member. */
  failed(): void
  /** Discards the stream's token. Returns false if there is no user to log in again. */
  renewLogin(): boolean
}

/** The first watch ID that we ask for. It is above those that servers assign, so a response shows whose ID was used. */
const firstId = 2n ** 32n

/**
 * One Watch call to one member, which carries any number of a client's watches and routes the responses to them. A
 * watcher passes through `unsent` and `creating` to `byId`. The stream ends with its last watch.
 */
export class WatchStream {
  private readonly owner: WatchStreamOwner
  private readonly call: ClientStream
  /** The timer that checks periodically that the member still responds. */
  private readonly monitor: NodeJS.Timeout
  private readonly out = new ProtoWriter()
  /** All current watchers, each with its ID once the member has created the watch. */
  private readonly watchers = new Map<Watcher, bigint | undefined>()
  private readonly byId = new Map<bigint, Watcher>()
  /** Watchers whose create request has not been sent yet. */
  private readonly unsent = new Set<Watcher>()
  /** Create requests that await their response, by the ID that they ask for. A member responds in this order. */
  private readonly creating = new Map<bigint, Watcher>()
  private nextId = firstId
  /** Whether several create requests may be in flight at once. */
  private pipelines: boolean
  isOver = false

  constructor(channel: GrpcChannel, owner: WatchStreamOwner) {
    this.owner = owner
    this.pipelines = owner.pipelines
    this.call = channel.stream(
      '/etcdserverpb.Watch/Watch',
      { message: (message) => this.receive(message), ended: (error) => this.fail(error) },
      { metadata: requireLeader },
    )
    // A frozen member keeps its connections open and sends nothing, just like one whose keys do not change. Only a
    // health check tells them apart.
    this.monitor = setInterval(() => void channel.ready().catch(() => this.fail(undefined)), healthCheckMs)
  }

  add(watcher: Watcher): void {
    if (this.isOver) {
      watcher.streamEnded(undefined)
      return
    }

    this.watchers.set(watcher, undefined)
    this.unsent.add(watcher)
    this.sendCreates()
  }

  /** Cancels the watcher's watch. The watcher is not called again. */
  remove(watcher: Watcher): void {
    const id = this.watchers.get(watcher)
    if (!this.watchers.delete(watcher)) return

    this.unsent.delete(watcher)
    if (this.watchers.size === 0) this.end(undefined)
    else if (id !== undefined) this.cancel(id)
  }

  /** The member has refused the stream's token. Returns false if a new login cannot help. */
  renewLogin(): boolean {
    return this.owner.renewLogin()
  }

  /**
   * Sends the create requests that are waiting. A server that assigns its own IDs may also respond out of order, so it
   * gets one request at a time.
   */
  private sendCreates(): void {
    for (const watcher of this.unsent) {
      if (!this.pipelines && this.creating.size > 0) return

      this.unsent.delete(watcher)
      const watchId = this.nextId++
      this.creating.set(watchId, watcher)

      // Progress notifications say where to resume even if nothing changes. Older revisions may be compacted by then.
      const request = { ...watcher.followed, progressNotify: true, filters: [], watchId, fragment: true }
      writeWatchCreate(this.out.reset(), request)
      this.call.send(this.out.finish())
    }
  }

  private cancel(id: bigint): void {
    this.byId.delete(id)
    writeWatchCancel(this.out.reset(), id)
    this.call.send(this.out.finish())
  }

  private receive(message: Uint8Array): void {
    let response: WatchResponse
    try {
      // The events outlive this call and refer to the message's bytes, so they get a copy. The message may be a
      // `Buffer`, whose own `slice` does not copy.
      const bytes = Uint8Array.prototype.slice.call(message)
      response = readWatchResponse(new ProtoReader(bytes))
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.fail(error)
      return
    }

    if (response.created) this.handleCreated(response)
    else this.byId.get(response.watchId)?.take(response, message.length)
  }

  /** A refusal does not carry the ID that was asked for, so responses are matched to requests by their order. */
  private handleCreated(response: WatchResponse): void {
    const [oldest] = this.creating
    if (oldest === undefined) return

    const [askedId, watcher] = oldest
    // A response that is both `created` and `canceled` is a refusal.
    const { watchId, canceled } = response
    if (!canceled && watchId !== askedId) {
      this.pipelines = false
      this.owner.idsIgnored()
      // The response may belong to any of the requests. All watches start again on a new stream.
      if (this.creating.size > 1) {
        this.end(undefined)
        return
      }
    }

    this.creating.delete(askedId)
    if (this.watchers.has(watcher)) {
      if (!canceled) {
        this.watchers.set(watcher, watchId)
        this.byId.set(watchId, watcher)
      }
      watcher.take(response, 0)
    } else if (!canceled) {
      // The watcher was removed while its request was in flight.
      this.cancel(watchId)
    }
    this.sendCreates()
  }

  /** Ends the stream, and makes the client prefer another member. */
  private fail(error: Error | undefined): void {
    if (this.isOver) return
    this.owner.failed()
    this.end(error)
  }

  private end(error: Error | undefined): void {
    this.isOver = true
    clearInterval(this.monitor)
    this.call.cancel()
    const watchers = [...this.watchers.keys()]
    for (const collection of [this.watchers, this.byId, this.unsent, this.creating]) collection.clear()
    for (const watcher of watchers) watcher.streamEnded(error)
  }
}
