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
import { requireLeader } from '../cluster/member-errors.ts'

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
  /** Discards the login token with which the stream was opened. Returns false if there is no user to log in again. */
  renewLogin(): boolean
}

/**
 * The first watch ID that the client asks for. A server that ignores the request assigns small IDs of its own. Starting
 * this high keeps the two from matching by chance, so a response shows whether the server has used the client's ID.
 */
const firstId = 2n ** 32n

/**
 * One Watch call to one member, which carries any number of a client's watches and routes the responses to them. The
 * stream ends with its last watch.
 *
 * Each watcher is in `watchers` from `add` to `remove`. Meanwhile it passes through three stages: it is in `unsent`
 * until its create request is sent, in `creating` until the member responds, and then in `byId`.
 */
export class WatchStream {
  private readonly owner: WatchStreamOwner
  private readonly call: ClientStream
  /** The timer that checks periodically that the member still responds. */
  private readonly healthTimer: NodeJS.Timeout
  private readonly writer = new ProtoWriter()
  /** All current watchers, each with its ID once the member has created the watch. */
  private readonly watchers = new Map<Watcher, bigint | undefined>()
  /** The watchers whose watch the member has created, by watch ID. */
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
      // A member without a leader learns of no changes. This makes it refuse the stream, so the watches move elsewhere.
      { metadata: requireLeader },
    )
    // A frozen member keeps its connections open and sends nothing, just like one whose keys do not change. Only a
    // health check tells them apart. The client's channel runs one in `ready`, unless it has heard from the member
    // recently.
    this.healthTimer = setInterval(() => void channel.ready().catch(() => this.fail(undefined)), healthCheckMs)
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

  /** Sends the create requests that are waiting: all at once if the stream pipelines, and otherwise one at a time. */
  private sendCreates(): void {
    for (const watcher of this.unsent) {
      if (!this.pipelines && this.creating.size > 0) return

      this.unsent.delete(watcher)
      const watchId = this.nextId++
      this.creating.set(watchId, watcher)

      // Progress notifications tell a watch how far it has come even if its keys do not change. Without them, it would
      // have to resume from an old revision, which may have been compacted. `fragment` allows a large response to be
      // split.
      const request = { ...watcher.followed, progressNotify: true, filters: [], watchId, fragment: true }
      writeWatchCreate(this.writer.reset(), request)
      this.call.send(this.writer.finish())
    }
  }

  private cancel(id: bigint): void {
    this.byId.delete(id)
    writeWatchCancel(this.writer.reset(), id)
    this.call.send(this.writer.finish())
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

  /**
   * Handles the response to a create request. A refusal does not carry the ID that was asked for, so responses are
   * matched to requests by their order.
   */
  private handleCreated(response: WatchResponse): void {
    const [oldest] = this.creating
    if (oldest === undefined) return

    const [askedId, watcher] = oldest
    const isRefusal = response.canceled
    const serverChoosesIds = !isRefusal && response.watchId !== askedId
    if (serverChoosesIds) {
      // Such a server may also respond out of order, so stop pipelining.
      this.pipelines = false
      this.owner.idsIgnored()
      // If several requests are in flight, this response may belong to any of them. End the stream, so that all its
      // watches start again on a new one.
      if (this.creating.size > 1) {
        this.end(undefined)
        return
      }
    }

    this.creating.delete(askedId)
    // The watcher may have been removed while its request was in flight.
    const isWanted = this.watchers.has(watcher)
    if (!isRefusal) {
      if (isWanted) this.route(response.watchId, watcher)
      else this.cancel(response.watchId)
    }
    // The response has no events, so its size does not count toward the watcher's queue.
    if (isWanted) watcher.take(response, 0)
    this.sendCreates()
  }

  /** Passes later responses with this ID to the watcher. */
  private route(id: bigint, watcher: Watcher): void {
    this.watchers.set(watcher, id)
    this.byId.set(id, watcher)
  }

  /** Ends the stream, and makes the client prefer another member. */
  private fail(error: Error | undefined): void {
    if (this.isOver) return
    this.owner.failed()
    this.end(error)
  }

  private end(error: Error | undefined): void {
    this.isOver = true
    clearInterval(this.healthTimer)
    this.call.cancel()
    const watchers = [...this.watchers.keys()]
    for (const collection of [this.watchers, this.byId, this.unsent, this.creating]) collection.clear()
    for (const watcher of watchers) watcher.streamEnded(error)
  }
}
