import { assert } from 'synod/internal/core'
import { Code, type Streaming, type StreamHandler } from 'synod/internal/grpc'
import { checkRange, Pace, refuseReading, sortOrders, sortTargets } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RangeResult, Steps, Store, StoreError, UnreadPairs } from 'synod/internal/store'
import { readRange, writeRangeResult, RequestReader } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import type { Status } from '../failures.ts'
import { readForRange } from '../reads.ts'
import { runHeldSteps } from './held-steps.ts'

type Parts = Needs<'member' | 'responses' | 'access'>

/** A response ends with the key that brings it to this many bytes. */
const bytesPerResponse = 1024 * 1024
/** The maximum number of keys in a response. */
const keysPerResponse = 4096

const sortUnsupported: Status = { code: Code.unimplemented, message: 'RangeStream does not support custom sort orders' }
const filterUnsupported: Status = { code: Code.unimplemented, message: 'RangeStream does not support revision filters' }

/**
 * One KV/RangeStream call, which sends a range in parts, all from the same revision. Together, the responses equal
 * KV/Range's. The last one has the header, `more` and `count`.
 *
 * It first counts the range, which fixes the revision. Then it reads and sends one part at a time, each beginning after
 * the last key of the one before, and pauses while the client is not reading.
 */
export class RangeStream implements StreamHandler {
  private readonly etcd: Parts
  private readonly call: Streaming
  /** The request for the part of the range that has not been sent yet. */
  private request: RangeRequest | undefined
  /** The newest revision when the first part was read. */
  private revision = 0
  /** The number of keys in the whole range. */
  private count = 0
  /** The number of keys that have yet to be sent. */
  private remaining = 0
  /** The client is not reading its responses. */
  private isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  message(message: Uint8Array): void {
    const request = readRange(new RequestReader(message.slice()))
    const { etcd, call } = this
    // The method takes a single request, so any further one is ignored.
    if (this.request !== undefined) return

    const refused = checkRange(request) ?? unsupported(request)
    if (refused !== undefined) return refuse(call, refused)

    this.request = request
    readForRange(etcd.member, call, request, () => this.begin(request))
  }

  private begin(request: RangeRequest): void {
    this.read({ ...request, countOnly: true, limit: 0 }, (whole) => this.startSending(request, whole))
  }

  /** Reads in steps, and calls `then` with the result. An error ends the call. */
  private read(request: RangeRequest, then: (result: RangeResult) => void): void {
    const { etcd, call } = this
    const steps = readPart(etcd.member.store, request)
    runHeldSteps(etcd, () => {
      // This step returns true to be called again, and false when the read is over.
      if (call.isOver) return false

      const step = steps.next()
      if (step.done !== true) return true

      // The revision may have been compacted while the client was reading.
      if (step.value.type === 'error') refuse(call, step.value)
      else then(step.value)
      return false
    })
  }

  private startSending(request: RangeRequest, whole: RangeResult): void {
    this.revision = whole.revision
    this.count = whole.count
    // In a request, a `limit` of 0 means no limit, and a `revision` of 0 means the newest.
    const limit = request.limit > 0 ? request.limit : Infinity
    this.remaining = request.countOnly ? 0 : Math.min(whole.count, limit)

    this.request = { ...request, revision: request.revision > 0 ? request.revision : this.revision }
    this.step()
  }

  /** Sends one response per tick, so that other calls are served in between. */
  private step(): void {
    const { call, etcd, request } = this
    if (call.isOver || request === undefined) return

    this.isCongested = call.maySend?.() === false
    if (this.isCongested) return

    const refused = etcd.access.refusal(call, (store, caller) => refuseReading(store, caller, request))
    if (refused !== undefined) return refuse(call, refused)

    if (this.remaining === 0) return this.finish([])
    const limit = Math.min(this.remaining, keysPerResponse)
    this.read({ ...request, limit }, ({ kvs }) => this.sendPart(request, kvs))
  }

  private sendPart(request: RangeRequest, kvs: readonly KeyValue[]): void {
    const part = kvs.slice(0, countFitting(kvs))
    this.remaining -= part.length
    if (this.remaining === 0) return this.finish(part)

    // The next part begins at the key after this part's last, which works only if the range is sorted by key.
    if (request.sortTarget !== sortTargets.key) return refuse(this.call, sortUnsupported)
    const lastKey = part.at(-1)?.key ?? request.key
    const nextKey = Buffer.concat([lastKey, Buffer.of(0)])
    this.request = { ...request, key: nextKey }

    // Only the last response has `count` and `more`.
    const isWritable = this.send(part, 0, false)
    if (isWritable) setImmediate(() => this.step())
    else this.isCongested = true
  }

  private finish(part: readonly KeyValue[]): void {
    const { request, count } = this
    const hasLimit = request !== undefined && !request.countOnly && request.limit > 0
    const more = hasLimit && count > request.limit
    this.send(part, count, more, this.revision)
    this.call.end()
  }

  /** Sends a `RangeStreamResponse`, whose field 1 is a `RangeResponse`. Returns false if the client is not reading. */
  private send(kvs: readonly KeyValue[], count: number, more: boolean, revision?: number): boolean {
    const { etcd, call } = this
    const out = etcd.responses.begin()
    const mark = out.begin()
    writeRangeResult(out, { kvs, count, more })
    if (revision !== undefined) etcd.responses.writeHeader(revision)
    out.end(1, mark)
    return call.send(out.finish())
  }

  writable(): void {
    if (!this.isCongested) return
    this.isCongested = false
    this.step()
  }
}

/** Reads a range in steps. If it reaches its limit, the rest is not counted. */
function* readPart(store: Store, request: RangeRequest): Steps<RangeResult | StoreError> {
  const pace = new Pace()
  const unread: UnreadPairs[] = []
  const reader = { readLater: (_: unknown, pairs: UnreadPairs) => unread.push(pairs) }
  const result = yield* store.readInSteps(request, Infinity, reader, pace)

  // The store leaves the pairs of a long range unread.
  const kvs: KeyValue[] = []
  const steps = unread[0]?.read(kvs, pace)
  assert(result.type !== 'txn', 'a range has the result of a range')
  if (steps === undefined || result.type === 'error') return result

  for (let step = steps.next(); ; step = steps.next()) {
    // The last step returns the range's totals, or an error, which has a `type`.
    if (step.done === true) return 'type' in step.value ? step.value : { ...result, kvs, ...step.value }
    if (request.limit > 0 && kvs.length === request.limit) return { ...result, kvs }
    yield
  }
}

/** Returns the reason if etcd refuses to stream such a range. */
export function unsupported(request: RangeRequest): Status | undefined {
  const { sortOrder, sortTarget } = request
  // etcd accepts any sort target without an order, although that implies ascending order.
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
