import { Code, type StreamHandler, type Streaming } from 'synod/internal/grpc'
import { checkRange, refuseReading, sortOrders, sortTargets } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RangeResult } from 'synod/internal/store'
import { readRange, RequestReader, writeRangeResult } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import type { Status } from '../statuses.ts'
import { readForRange } from '../reads.ts'
import { runHeldSteps } from './held-steps.ts'
import { readUpToLimit } from './read-up-to-limit.ts'

type Etcd = Needs<'member' | 'responses' | 'access'>

/** A response is full once its keys and values have reached this size. */
const bytesPerResponse = 1024 * 1024
/** The maximum number of keys in a response. */
const keysPerResponse = 4096
/** The protobuf field in which a `RangeStreamResponse` wraps an ordinary `RangeResponse`. */
const rangeResponseField = 1

const sortUnsupported: Status = { code: Code.unimplemented, message: 'RangeStream does not support custom sort orders' }
const filterUnsupported: Status = { code: Code.unimplemented, message: 'RangeStream does not support revision filters' }

/**
 * One KV/RangeStream call, which sends a range of keys in several responses, all from the same revision. Together, the
 * responses equal the one that KV/Range would send. Only the last one has the header, `more` and `count`.
 *
 * The stream first counts the range, which fixes the revision. Then it reads and sends one part at a time, and each
 * part begins after the last key of the one before. It pauses while the client is not reading.
 */
export class RangeStream implements StreamHandler {
  private readonly etcd: Etcd
  private readonly call: Streaming
  private hasRequest = false
  /** What the last response says about the whole range. It is known once the range has been counted. */
  private totals: Pick<RangeResult, 'count' | 'more' | 'revision'> = { count: 0, more: false, revision: 0 }
  /** A request for the rest of the range, at a fixed revision. Its `key` moves forward as parts are sent. */
  private remainingRange: RangeRequest | undefined
  private keysToSend = 0
  /** Whether the stream has paused because the client is not reading. `writable` resumes it. */
  private isCongested = false

  constructor(etcd: Etcd, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  /** Called by the transport with the client's request. */
  message(message: Uint8Array): void {
    // The transport reuses the memory of `message`, and the request's keys are views into it.
    const request = readRange(new RequestReader(message.slice()))
    const { etcd, call } = this
    // The method takes a single request, so any further one is ignored.
    if (this.hasRequest) return

    const refused = checkRange(request) ?? unsupported(request)
    if (refused !== undefined) return refuse(call, refused)

    this.hasRequest = true
    // Calls back when this member's store is recent enough for the request.
    readForRange(etcd.member, call, request, () => this.countRange(request))
  }

  /** Called by the transport when the client is reading again. */
  writable(): void {
    if (!this.isCongested) return
    this.isCongested = false
    this.readNextPart()
  }

  private countRange(request: RangeRequest): void {
    this.read({ ...request, countOnly: true, limit: 0 }, (counted) => this.startSending(request, counted))
  }

  private startSending(request: RangeRequest, counted: RangeResult): void {
    // A `limit` of 0 means no limit.
    const limit = request.limit > 0 ? request.limit : Infinity
    this.keysToSend = request.countOnly ? 0 : Math.min(counted.count, limit)

    // `more` tells the client that its limit has cut the range short.
    const more = !request.countOnly && counted.count > limit
    this.totals = { count: counted.count, more, revision: counted.revision }

    // A `revision` of 0 means the newest. Replace it with a number, so that later writes do not show in later parts.
    this.remainingRange = { ...request, revision: request.revision > 0 ? request.revision : counted.revision }
    this.readNextPart()
  }

  private readNextPart(): void {
    const { call, etcd, remainingRange: request } = this
    if (call.isOver || request === undefined) return

    // A transport without `maySend` reports congestion only through the result of `send`.
    this.isCongested = call.maySend?.() === false
    if (this.isCongested) return

    // Permissions are checked for every part, because the user may lose them during the call.
    const refused = etcd.access.checkRule(call, (store, caller) => refuseReading(store, caller, request))
    if (refused !== undefined) return refuse(call, refused)

    if (this.keysToSend === 0) return this.sendLastPart([])
    const limit = Math.min(this.keysToSend, keysPerResponse)
    this.read({ ...request, limit }, ({ kvs }) => this.sendPart(request, kvs))
  }

  /** Sends as many of `kvs` as fit into one response. The rest are read again for the next part. */
  private sendPart(request: RangeRequest, kvs: readonly KeyValue[]): void {
    const part = kvs.slice(0, countFitting(kvs))
    this.keysToSend -= part.length
    if (this.keysToSend === 0) return this.sendLastPart(part)

    // The next part begins right after this part's last key, which works only if the range is sorted by key. As in
    // etcd, a request that names another sort target but no order is accepted. It must fit into a single response.
    if (request.sortTarget !== sortTargets.key) return refuse(this.call, sortUnsupported)

    // Appending a zero byte gives the smallest key that is greater.
    const lastKey = part.at(-1)?.key ?? request.key
    const nextKey = Buffer.concat([lastKey, Buffer.of(0)])
    this.remainingRange = { ...request, key: nextKey }

    // Send one response per tick, so that other calls are served in between.
    const isWritable = this.send({ kvs: part, count: 0, more: false })
    if (isWritable) setImmediate(() => this.readNextPart())
    else this.isCongested = true
  }

  private sendLastPart(kvs: readonly KeyValue[]): void {
    const { count, more, revision } = this.totals
    this.send({ kvs, count, more }, revision)
    this.call.end()
  }

  /** Sends a response, which has a header only if a revision is given. Returns false if the client is not reading. */
  private send(fields: Pick<RangeResult, 'kvs' | 'count' | 'more'>, headerRevision?: number): boolean {
    const { responses } = this.etcd
    const out = responses.begin()

    // The writer goes backwards, so the header, which is the first field, is written last.
    const nestedStart = out.begin()
    writeRangeResult(out, fields)
    if (headerRevision !== undefined) responses.writeHeader(headerRevision)
    out.end(rangeResponseField, nestedStart)

    return this.call.send(out.finish())
  }

  /** Reads from the store over as many ticks as it takes, and calls `onResult`. An error ends the call instead. */
  private read(request: RangeRequest, onResult: (result: RangeResult) => void): void {
    const { etcd, call } = this
    const steps = readUpToLimit(etcd.member.store, request)

    // The callback runs once per tick, for as long as it returns true.
    runHeldSteps(etcd, () => {
      if (call.isOver) return false

      const step = steps.next()
      if (step.done !== true) return true

      // For example, the stream's revision may have been compacted since the previous part.
      if (step.value.type === 'error') refuse(call, step.value)
      else onResult(step.value)
      return false
    })
  }
}

/** Returns the reason if etcd refuses to stream such a range. */
export function unsupported(request: RangeRequest): Status | undefined {
  const { sortOrder, sortTarget } = request
  // A sort target without an order also means ascending order, but etcd lets such a request through, and so does Synod.
  const isAscendingByOtherField = sortOrder === sortOrders.ascend && sortTarget !== sortTargets.key
  if (sortOrder === sortOrders.descend || isAscendingByOtherField) return sortUnsupported

  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const bounds = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision]
  return bounds.some((bound) => bound !== 0) ? filterUnsupported : undefined
}

/** How many of the keys fit into one response: at least one. */
function countFitting(kvs: readonly KeyValue[]): number {
  let bytes = 0
  let count = 0
  for (const { key, value } of kvs) {
    count++
    bytes += key.length + value.length
    if (bytes >= bytesPerResponse) break
  }
  return count
}
