import type { StreamHandler, Streaming } from 'synod/internal/grpc'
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
import { WatchProgress } from './watch-progress.ts'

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
 * from the store's history.
 *
 * Each watch has two sides. The store's `Watch` finds the events, and a `ClientWatch` encodes them and calls `send`.
 */
export class WatchStream implements StreamHandler {
  private readonly etcd: Parts
  private readonly call: Streaming
  private readonly clientWatches = new Map<bigint, ClientWatch>()
  private nextId = 0n
  private readonly progress: WatchProgress
  /** Whether the client has stopped reading its responses. */
  isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
    this.progress = new WatchProgress(etcd, this, this.clientWatches)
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
    else if (request?.type === 'progress') this.progress.request()
  }

  /** Called by the member after each delivery of events, which may have let the watches catch up. */
  answerProgressRequest(): void {
    this.progress.answerRequest()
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
    this.progress.stop()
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
    if (request.progressNotify) this.progress.startNotifying()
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

  // Responses

  /** Sends a response without events. Its header has the store's newest revision. */
  answer(answer: WatchAnswer): void {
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
