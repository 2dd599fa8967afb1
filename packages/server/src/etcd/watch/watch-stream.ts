import type { StreamHandler, Streaming } from 'synod/internal/grpc'
import { startInterval } from 'synod/internal/runtime'
import { refuseReading } from 'synod/internal/store'
import type { Watches } from 'synod/internal/store'
import { readWatchRequest, RequestReader, watchFilters, writeWatchAnswer } from 'synod/internal/wire'
import type { WatchAnswer, WatchCreate } from 'synod/internal/wire'
import { memoryHere } from '../../base/memory.ts'
import type { Needs } from '../parts.ts'
import { methodOf } from '../summary-fields.ts'
import { failCall, refuse } from '../failures.ts'
import { serverStopped } from '../statuses.ts'
import { ClientWatch, noId, type ResponseLimits } from './client-watch.ts'
import type { OpenWatch } from './member-watches.ts'
import { authorizeWatch, cancelReasonOf, isStoreError, watchedKeysOf } from './watch-permissions.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'watches'>

/** The limit for all of a member's clients together: one watch per 4 KiB of heap, and at least 100,000. */
const watchesMax = Math.max(100_000, Math.floor(memoryHere().heapBytes / 4096))
/**
 * As in etcd, a response is split into fragments if it exceeds the request limit by this much, and the client agrees.
 */
const fragmentAllowance = 512 * 1024

/** The smallest possible key, which stands in for an empty one. */
const firstKey = Uint8Array.of(0)

/**
 * One stream of Watch/Watch. On it, the client creates and cancels any number of watches, and asks for progress.
 *
 * Events are not queued. While the client is not reading, its watches fall behind, and later read what they have missed
 * from the store's history. A progress response says that the client has received all events up to its revision.
 */
export class WatchStream implements StreamHandler {
  private readonly etcd: Parts
  private readonly call: Streaming
  private readonly clientWatches = new Map<bigint, ClientWatch>()
  private nextId = 0n
  /** Whether a progress request is waiting for the stream's watches to catch up. */
  private owesProgress = false
  /** The timer for progress notifications. It starts with the first watch that asks for them. */
  private progressTimer: NodeJS.Timeout | undefined
  /** Whether the client has stopped reading its responses. */
  isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
    if (etcd.watches.isStopped) {
      refuse(call, serverStopped)
      return
    }

    etcd.watches.streams.add(this)
    if (!etcd.member.machine.hasCaughtUp) this.catchUp()
  }

  /**
   * A member that has just started is still replaying old entries, which a new watch would report as new events. So the
   * stream takes no requests until a linearizable read has brought the store up to date.
   */
  private catchUp(): void {
    this.call.pause()
    this.etcd.member.read(
      () => this.call.resume(),
      (failure) => {
        this.close()
        failCall(this.call, failure, 'read')
      },
    )
  }

  message(message: Uint8Array): void {
    const request = readWatchRequest(new RequestReader(message))
    if (request?.type === 'create') this.create(request)
    else if (request?.type === 'cancel') this.cancel(request.watchId)
    else if (request?.type === 'progress') {
      this.owesProgress = true
      this.answerProgressRequest()
    }
  }

  /**
   * Whether events may be sent now. If not, notes the congestion, and the transport calls `writable` when it is over.
   */
  maySend(): boolean {
    this.isCongested ||= this.call.maySend?.() === false
    return !this.isCongested
  }

  /** The client is reading again. The watches catch up from the store's history, and new requests are accepted. */
  writable(): void {
    this.isCongested = false
    for (const { storeWatch } of this.clientWatches.values()) {
      if (storeWatch !== undefined) this.storeWatches.resume(storeWatch)
    }
    this.call.resume()
  }

  cancelled(): void {
    this.close()
  }

  private close(): void {
    clearInterval(this.progressTimer)
    this.etcd.watches.streams.delete(this)
    for (const clientWatch of this.clientWatches.values()) this.remove(clientWatch)
  }

  /** Called when the member shuts down. */
  stop(): void {
    this.close()
    refuse(this.call, serverStopped)
  }

  // Watches

  /** The store's side of all watches on this member. `etcd.watches` has that, and also the member's streams. */
  private get storeWatches(): Watches {
    return this.etcd.watches.watches
  }

  /** Lists the watches for the load report. */
  *openWatches(): Iterable<OpenWatch> {
    for (const { storeWatch, caller } of this.clientWatches.values()) {
      if (storeWatch === undefined) continue
      yield { peer: this.call.peer, user: caller?.user, method: methodOf(this.call), keys: storeWatch.interval }
    }
  }

  private create(request: WatchCreate): void {
    const { storeWatches } = this
    const keys = { key: request.key.length === 0 ? firstKey : request.key, rangeEnd: request.rangeEnd }

    const caller = authorizeWatch(this.etcd, this.call, keys)
    if (isStoreError(caller)) return this.refuseWatch(cancelReasonOf(caller))

    // A `watchId` of 0 leaves the choice of the ID to the member.
    const hasClientChosenId = request.watchId !== 0n
    if (hasClientChosenId && this.clientWatches.has(request.watchId))
      return this.refuseWatch('mvcc: duplicate watch ID provided on the WatchStream')
    if (storeWatches.count >= watchesMax) return this.refuseWatch('etcdserver: too many watches')
    // A negative revision lies before all history, so it is reported as compacted.
    if (request.startRevision < 0) return this.refuseWatch('etcdserver: mvcc: required revision has been compacted')

    const clientWatch = new ClientWatch(request, caller, this)
    const { filters } = request
    const options = {
      ...keys,
      from: request.startRevision,
      puts: !filters.includes(watchFilters.noPut),
      deletions: !filters.includes(watchFilters.noDelete),
    }
    clientWatch.storeWatch = storeWatches.add(options, clientWatch)
    if (clientWatch.storeWatch === undefined) return this.refuseWatch('mvcc: watcher range is empty')

    clientWatch.id = hasClientChosenId ? request.watchId : this.allocateId()
    this.clientWatches.set(clientWatch.id, clientWatch)
    if (request.progressNotify) this.progressTimer ??= this.startProgressTimer()
    this.answer({ watchId: clientWatch.id, created: true })
  }

  /** Cancels watches on keys that their users may no longer read. */
  usersChanged(): void {
    for (const clientWatch of this.clientWatches.values()) {
      const { storeWatch, caller } = clientWatch
      if (storeWatch === undefined) continue

      const refused = refuseReading(this.etcd.member.store, caller, watchedKeysOf(storeWatch))
      if (refused !== undefined) this.cancelWithReason(clientWatch, cancelReasonOf(refused))
    }
  }

  cancelWithReason(clientWatch: ClientWatch, cancelReason: string): void {
    this.remove(clientWatch)
    this.answer({ watchId: clientWatch.id, canceled: true, cancelReason })
  }

  /** etcd refuses a watch by reporting it as created and canceled in one response. */
  private refuseWatch(cancelReason: string): void {
    this.answer({ watchId: noId, created: true, canceled: true, cancelReason })
  }

  private allocateId(): bigint {
    while (this.clientWatches.has(this.nextId)) this.nextId++
    return this.nextId++
  }

  /** As in etcd, cancelling an unknown watch gets no response. */
  private cancel(id: bigint): void {
    const clientWatch = this.clientWatches.get(id)
    if (clientWatch === undefined) return
    this.remove(clientWatch)
    this.answer({ watchId: id, canceled: true })
  }

  private remove(clientWatch: ClientWatch): void {
    this.clientWatches.delete(clientWatch.id)
    if (clientWatch.storeWatch !== undefined) this.storeWatches.remove(clientWatch.storeWatch)
  }

  /** Tells the client that a watch needed compacted revisions. The store has already removed its side of the watch. */
  cancelCompacted({ id }: ClientWatch, compactRevision: number): void {
    this.clientWatches.delete(id)
    const noRevision = 0
    this.send({ watchId: id, canceled: true, compactRevision }, noRevision)
  }

  // Progress

  /**
   * Responds to a waiting progress request if every watch on the stream has caught up. A stream without watches has no
   * progress to report, and the request keeps waiting.
   */
  answerProgressRequest(): void {
    if (!this.owesProgress || this.isCongested || this.clientWatches.size === 0) return

    for (const clientWatch of this.clientWatches.values()) if (!this.isCurrent(clientWatch)) return
    this.owesProgress = false
    this.answer({ watchId: noId })
  }

  /** Whether the watch has been sent all its events up to the store's newest revision. */
  private isCurrent({ storeWatch }: ClientWatch): boolean {
    return storeWatch !== undefined && this.storeWatches.isCurrent(storeWatch)
  }

  /** Adds jitter, so that a member's streams do not all send at once. */
  private startProgressTimer(): NodeJS.Timeout {
    const interval = this.etcd.config.watchProgressInterval * (1 + Math.random() / 10)
    return startInterval(() => this.notifyProgress(), interval)
  }

  /** Sends a progress notification for each watch that asked for them, and has had no events since the last tick. */
  private notifyProgress(): void {
    for (const clientWatch of this.clientWatches.values()) {
      if (!clientWatch.progressNotify) continue

      // A notification claims that all events so far were sent, so a watch that is behind gets none.
      const isDue = !clientWatch.hadEvents && !this.isCongested
      if (isDue && this.isCurrent(clientWatch)) this.answer({ watchId: clientWatch.id })
      clientWatch.hadEvents = false
    }
  }

  // Responses

  /** Sends a response without events. Its header has the store's newest revision. */
  private answer(answer: WatchAnswer): void {
    this.send(answer, this.etcd.member.store.revision)
  }

  get limits(): ResponseLimits {
    const { config, responses } = this.etcd
    return { fragmentBytes: config.maxRequestBytes + fragmentAllowance, bytesMax: responses.out.bytesMax }
  }

  send(answer: WatchAnswer, revision: number, encodedEvents?: Uint8Array | readonly Uint8Array[]): void {
    const { etcd, call } = this
    writeWatchAnswer(etcd.responses.begin(), answer)
    const isWritable = call.send(etcd.responses.finish(revision), encodedEvents)
    if (isWritable) return

    // Stop taking requests too, because each would add another response.
    this.isCongested = true
    call.pause()
  }
}
