import { noBytes } from './protobuf.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codecs for the requests of etcd's Watch service. The client writes them, and the server reads them. The
// numbers are the field numbers in rpc.proto. `ProtoWriter` works backward, so fields are written in descending order.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. A nested message is read between
// `enter` and `leave`, and written between `begin` and `end`, which takes its field number.

/** etcdserverpb.WatchCreateRequest */
export interface WatchCreate {
  readonly type: 'create'
  readonly key: Uint8Array
  /** The exclusive end of the range of keys to watch. If it is empty, only `key` is watched. */
  readonly rangeEnd: Uint8Array
  /** The first revision to report. 0 means from now on. */
  readonly startRevision: number
  /** Whether the server should report its revision periodically while there are no events. */
  readonly progressNotify: boolean
  /** Values of `watchFilters`. */
  readonly filters: readonly number[]
  /** Whether each event should include the key's previous value. */
  readonly prevKv: boolean
  /** Identifies the watch within its stream. With 0, the server chooses an ID. */
  readonly watchId: bigint
  /** Whether the server may split a large response into several. */
  readonly fragment: boolean
}

/** A client's request on a watch stream, or undefined for an empty request. */
export type WatchRequest =
  | WatchCreate
  | { readonly type: 'cancel'; readonly watchId: bigint }
  | { readonly type: 'progress' }
  | undefined

/** The values of etcdserverpb.WatchCreateRequest.FilterType, which name the events to leave out. */
export const watchFilters = { noPut: 0, noDelete: 1 } as const

export function readWatchRequest(input: ProtoReader): WatchRequest {
  let request: WatchRequest
  for (let field = input.next(); field !== 0; field = input.next()) {
    // Fields 1 to 3 are the alternatives create, cancel and progress. If several are present, the last one counts.
    if (field > 3) {
      input.skip()
      continue
    }

    const outer = input.enter()
    if (field === 1) request = readCreate(input)
    else if (field === 2) request = { type: 'cancel', watchId: readWatchId(input) }
    else {
      // A progress request has no fields.
      while (input.next() !== 0) input.skip()
      request = { type: 'progress' }
    }
    input.leave(outer)
  }
  return request
}

function readCreate(input: ProtoReader): WatchCreate {
  let key = noBytes
  let rangeEnd = noBytes
  let startRevision = 0
  let progressNotify = false
  const filters: number[] = []
  let prevKv = false
  let watchId = 0n
  let fragment = false
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        key = input.bytes()
        break
      case 2:
        rangeEnd = input.bytes()
        break
      case 3:
        startRevision = input.number()
        break
      case 4:
        progressNotify = input.flag()
        break
      case 5:
        input.enumerations(filters)
        break
      case 6:
        prevKv = input.flag()
        break
      case 7:
        watchId = input.int64()
        break
      case 8:
        fragment = input.flag()
        break
      default:
        input.skip()
    }
  }
  return { type: 'create', key, rangeEnd, startRevision, progressNotify, filters, prevKv, watchId, fragment }
}

function readWatchId(input: ProtoReader): bigint {
  let watchId = 0n
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) watchId = input.int64()
    else input.skip()
  }
  return watchId
}

/** A WatchRequest that creates a watch. */
export function writeWatchCreate(out: ProtoWriter, request: Omit<WatchCreate, 'type'>): void {
  const mark = out.begin()
  out.flag(8, request.fragment)
  out.bigint(7, request.watchId)
  out.flag(6, request.prevKv)
  if (request.filters.length > 0) {
    // The filters are a packed list: one field that holds all the numbers.
    const list = out.begin()
    for (const filter of request.filters.toReversed()) out.packed(BigInt(filter))
    out.end(5, list)
  }
  out.flag(4, request.progressNotify)
  out.number(3, request.startRevision)
  out.bytes(2, request.rangeEnd)
  out.bytes(1, request.key)
  out.end(1, mark)
}

/** A WatchRequest that cancels a watch. */
export function writeWatchCancel(out: ProtoWriter, watchId: bigint): void {
  const mark = out.begin()
  out.bigint(1, watchId)
  out.end(2, mark)
}
