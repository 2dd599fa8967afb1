import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { startInterval } from 'synod/internal/runtime'
import { keyBytes, refuseReading } from 'synod/internal/store'
import type { Caller, StoreError } from 'synod/internal/store'
import type { Watch, WatchEvent, WatchReader } from 'synod/internal/store'
import { readWatchRequest, watchFilters, writeWatchAnswer, RequestReader, TooLong } from 'synod/internal/wire'
import type { WatchAnswer, WatchCreate } from 'synod/internal/wire'
import { memoryHere } from '../../base/memory.ts'
import type { Needs } from '../parts.ts'
import { methodOf } from '../summaries.ts'
import { failCall, refuse, serverStopped } from '../failures.ts'
import type { OpenWatch } from './member-watches.ts'
import { encodedInParts, encodedTogether, fragmentsOf } from './watch-encoding.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'watches'>

/** The limit for all of a member's clients together: one watch per 4 KiB of heap, and at least 100,000. */
const watchesMax = Math.max(100_000, Math.floor(memoryHere().heapBytes / 4096))
/** etcd's margin over the request limit. A larger response is fragmented, if the client accepts fragments. */
const fragmentAllowance = 512 * 1024

/** The watch ID in a response that belongs to no watch: a refusal, or progress for the whole stream. */
const noId = -1n
/** The smallest possible key, which stands in for an empty one. */
const firstKey = Uint8Array.of(0)

/** A watch that a client asked for. The store delivers its events here, and it passes them on to its stream. */
class ClientWatch implements WatchReader {
  /** `noId` until the watch is created, so that a refused watch uses up no ID. */
  id: bigint = noId
  readonly progressNotify: boolean
  readonly prevKv: boolean
  readonly fragment: boolean
  private readonly stream: WatchStream
  /** The store's side of this watch, once it is created. */
  watch: Watch | undefined = undefined
  /** Whether it has received events since the last progress tick. */
  hadEvents = false
  /** The user who created it, or undefined if authentication was disabled. */
  readonly caller: Caller | undefined

  constructor({ progressNotify, prevKv, fragment }: WatchCreate, caller: Caller | undefined, stream: WatchStream) {
    this.caller = caller
    this.progressNotify = progressNotify
    this.prevKv = prevKv
    this.fragment = fragment
    this.stream = stream
  }

  get isReady(): boolean {
    return this.stream.maySend()
  }

  /** Sends the events up to revision `through`, after the earlier events that `pack` has encoded into `packed`. */
  take(events: readonly WatchEvent[], through: number, packed: readonly Uint8Array[]): void {
    this.hadEvents = true
    this.stream.sendEvents(this, events, through, packed)
  }

  pack(events: readonly WatchEvent[], packed: readonly Uint8Array[]): readonly Uint8Array[] {
    return this.stream.pack(this, events, packed)
  }

  /** Called if the watch needs revisions that were compacted. `oldest` is the first that remains. */
  compacted(oldest: number): void {
    this.stream.cancelCompacted(this, oldest)
  }
}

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
  private ticker: NodeJS.Timeout | undefined
  /** The client is not reading its responses. */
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

  /** A member that has just started has stale state. It must not report the entries that it replays as new events. */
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

  /** Whether events may be sent now. If not, `writable` follows, and the watches then catch up from the history. */
  maySend(): boolean {
    this.isCongested ||= this.call.maySend?.() === false
    return !this.isCongested
  }

  writable(): void {
    this.isCongested = false
    for (const { watch } of this.clientWatches.values())
      if (watch !== undefined) this.etcd.watches.watches.resume(watch)
    this.call.resume()
  }

  cancelled(): void {
    this.close()
  }

  private close(): void {
    clearInterval(this.ticker)
    this.etcd.watches.streams.delete(this)
    for (const clientWatch of this.clientWatches.values()) this.remove(clientWatch)
  }

  stop(): void {
    this.close()
    refuse(this.call, serverStopped)
  }

  // Watches

  *openWatches(): Iterable<OpenWatch> {
    for (const { watch, caller } of this.clientWatches.values()) {
      if (watch === undefined) continue
      yield { peer: this.call.peer, user: caller?.user, method: methodOf(this.call), keys: watch.interval }
    }
  }

  private create(request: WatchCreate): void {
    const { watches } = this.etcd.watches
    const keys = { key: request.key.length === 0 ? firstKey : request.key, rangeEnd: request.rangeEnd }

    const caller = this.callerFor(keys)
    if (caller !== undefined && 'type' in caller) return this.refuseWatch(reasonOf(caller))

    if (request.watchId !== 0n && this.clientWatches.has(request.watchId))
      return this.refuseWatch('mvcc: duplicate watch ID provided on the WatchStream')
    if (watches.count >= watchesMax) return this.refuseWatch('etcdserver: too many watches')
    if (request.startRevision < 0) return this.refuseWatch('etcdserver: mvcc: required revision has been compacted')

    const clientWatch = new ClientWatch(request, caller, this)
    const { filters } = request
    const options = {
      ...keys,
      from: request.startRevision,
      puts: !filters.includes(watchFilters.noPut),
      deletions: !filters.includes(watchFilters.noDelete),
    }
    clientWatch.watch = watches.add(options, clientWatch)
    if (clientWatch.watch === undefined) return this.refuseWatch('mvcc: watcher range is empty')

    // A `watchId` of 0 leaves the choice to the member.
    clientWatch.id = request.watchId === 0n ? this.chooseId() : request.watchId
    this.clientWatches.set(clientWatch.id, clientWatch)
    if (request.progressNotify) this.ticker ??= this.startTicking()
    this.answer({ watchId: clientWatch.id, created: true })
  }

  /**
   * Returns the error, which has a `type`, if the caller may not watch these keys. Otherwise returns the caller, if
   * any.
   */
  private callerFor(keys: Pick<WatchCreate, 'key' | 'rangeEnd'>): Caller | StoreError | undefined {
    const { access, member } = this.etcd
    const caller = access.callerOf(this.call)
    if (caller !== undefined && 'type' in caller) return caller
    return access.refusalOf(this.call, 'keys') ?? refuseReading(member.store, caller, keys) ?? caller
  }

  /** Cancels watches on keys that their users may no longer read. */
  usersChanged(): void {
    for (const clientWatch of this.clientWatches.values()) {
      const refused =
        clientWatch.watch && refuseReading(this.etcd.member.store, clientWatch.caller, keysOf(clientWatch.watch))
      if (refused === undefined) continue

      this.remove(clientWatch)
      this.answer({ watchId: clientWatch.id, canceled: true, cancelReason: reasonOf(refused) })
    }
  }

  private refuseWatch(cancelReason: string): void {
    this.answer({ watchId: noId, created: true, canceled: true, cancelReason })
  }

  private chooseId(): bigint {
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
    if (clientWatch.watch !== undefined) this.etcd.watches.watches.remove(clientWatch.watch)
  }

  cancelCompacted({ id }: ClientWatch, compactRevision: number): void {
    this.clientWatches.delete(id)
    const noRevision = 0
    this.send({ watchId: id, canceled: true, compactRevision }, noRevision)
  }

  // Progress

  /** Responds to a progress request as soon as every watch on the stream has caught up. */
  answerProgressRequest(): void {
    if (!this.owesProgress || this.isCongested || this.clientWatches.size === 0) return

    for (const clientWatch of this.clientWatches.values()) if (!this.isCurrent(clientWatch)) return
    this.owesProgress = false
    this.answer({ watchId: noId })
  }

  private isCurrent({ watch }: ClientWatch): boolean {
    return watch !== undefined && this.etcd.watches.watches.isCurrent(watch)
  }

  /** Adds jitter, so that a member's streams do not all send at once. */
  private startTicking(): NodeJS.Timeout {
    const interval = this.etcd.config.watchProgressInterval * (1 + Math.random() / 10)
    return startInterval(() => this.tick(), interval)
  }

  /** Sends a progress notification for each watch that asked for them, and has had no events since the last tick. */
  private tick(): void {
    for (const clientWatch of this.clientWatches.values()) {
      if (!clientWatch.progressNotify) continue
      if (!clientWatch.hadEvents && !this.isCongested && this.isCurrent(clientWatch))
        this.answer({ watchId: clientWatch.id })
      clientWatch.hadEvents = false
    }
  }

  // Responses

  private answer(answer: WatchAnswer): void {
    this.send(answer, this.etcd.member.store.revision)
  }

  /**
   * Sends the events up to revision `through`. `packed` has the earlier ones of this response, which `pack` encoded.
   */
  sendEvents(
    clientWatch: ClientWatch,
    events: readonly WatchEvent[],
    through: number,
    packed: readonly Uint8Array[],
  ): void {
    const { id, prevKv, fragment } = clientWatch
    try {
      if (!fragment && packed.length === 0) return this.send({ watchId: id }, through, encodedTogether(events, prevKv))

      const { limits } = this
      const parts = [...packed, ...encodedInParts(events, prevKv, packed, limits)]
      const fragments = fragmentsOf(parts, fragment ? limits.most : Infinity)
      for (const part of fragments) {
        const isLast = part === fragments.at(-1)
        this.send({ watchId: id, fragment: !isLast }, through, part)
      }
    } catch (error) {
      this.cancelTooLong(clientWatch, error)
    }
  }

  /** Encodes events ahead of `sendEvents`, for a response that is built in several steps. */
  pack(clientWatch: ClientWatch, events: readonly WatchEvent[], packed: readonly Uint8Array[]): readonly Uint8Array[] {
    try {
      return encodedInParts(events, clientWatch.prevKv, packed, this.limits)
    } catch (error) {
      this.cancelTooLong(clientWatch, error)
      return []
    }
  }

  /** The size limits: `most` for one fragment, and `bytesMax` for all fragments of a response together. */
  private get limits(): { readonly most: number; readonly bytesMax: number } {
    return { most: this.etcd.config.maxRequestBytes + fragmentAllowance, bytesMax: this.etcd.responses.out.bytesMax }
  }

  private cancelTooLong(clientWatch: ClientWatch, error: unknown): void {
    if (!(error instanceof TooLong)) throw error
    this.remove(clientWatch)
    this.answer({ watchId: clientWatch.id, canceled: true, cancelReason: error.message })
  }

  private send(answer: WatchAnswer, revision: number, encodedEvents?: Uint8Array | readonly Uint8Array[]): void {
    const { etcd, call } = this
    writeWatchAnswer(etcd.responses.begin(), answer)
    if (call.send(etcd.responses.finish(revision), encodedEvents)) return

    this.isCongested = true
    call.pause()
  }
}

function keysOf({ interval: { start, end } }: Watch): Pick<WatchCreate, 'key' | 'rangeEnd'> {
  return { key: keyBytes(start), rangeEnd: end === undefined ? Uint8Array.of(0) : keyBytes(end) }
}

const codeNames: Readonly<Record<number, string>> = {
  3: 'InvalidArgument',
  7: 'PermissionDenied',
  16: 'Unauthenticated',
}

/** Formats the error as grpc-go does, because clients search the cancel reason for that text. */
function reasonOf({ code, message }: StoreError): string {
  return `rpc error: code = ${codeNames[code] ?? 'Unknown'} desc = ${message}`
}
