import type { DeleteRangeRequest, PutRequest, RangeRequest } from './requests.ts'
import { noBytes } from './protobuf.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codecs for the requests of etcd's KV service, other than transactions. The client writes them, and the
// server reads them. The numbers are the field numbers in etcd's rpc.proto.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. `ProtoWriter` works backward, so
// each `write…` function lists the fields in descending order.

/** etcdserverpb.CompactionRequest */
export interface CompactionRequest {
  readonly revision: number
  readonly physical: boolean
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }

/** A RangeRequest in which only the key is set. */
export function range(key: Uint8Array): Mutable<RangeRequest> {
  return {
    type: 'range',
    key,
    rangeEnd: noBytes,
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  }
}

export function readRange(input: ProtoReader): RangeRequest {
  const request = range(noBytes)
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        request.key = input.bytes()
        break
      case 2:
        request.rangeEnd = input.bytes()
        break
      case 3:
        request.limit = input.number()
        break
      case 4:
        request.revision = input.number()
        break
      case 5:
        request.sortOrder = input.enumeration()
        break
      case 6:
        request.sortTarget = input.enumeration()
        break
      case 7:
        request.serializable = input.flag()
        break
      case 8:
        request.keysOnly = input.flag()
        break
      case 9:
        request.countOnly = input.flag()
        break
      case 10:
        request.minModRevision = input.number()
        break
      case 11:
        request.maxModRevision = input.number()
        break
      case 12:
        request.minCreateRevision = input.number()
        break
      case 13:
        request.maxCreateRevision = input.number()
        break
      default:
        input.skip()
    }
  }
  return request
}

export function writeRange(out: ProtoWriter, request: RangeRequest): void {
  out.number(13, request.maxCreateRevision)
  out.number(12, request.minCreateRevision)
  out.number(11, request.maxModRevision)
  out.number(10, request.minModRevision)
  out.flag(9, request.countOnly)
  out.flag(8, request.keysOnly)
  out.flag(7, request.serializable)
  out.number(6, request.sortTarget)
  out.number(5, request.sortOrder)
  out.number(4, request.revision)
  out.number(3, request.limit)
  out.bytes(2, request.rangeEnd)
  out.bytes(1, request.key)
}

export function readPut(input: ProtoReader): PutRequest {
  let key = noBytes
  let value = noBytes
  let lease = 0n
  let prevKv = false
  let ignoreValue = false
  let ignoreLease = false
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        key = input.bytes()
        break
      case 2:
        value = input.bytes()
        break
      case 3:
        lease = input.int64()
        break
      case 4:
        prevKv = input.flag()
        break
      case 5:
        ignoreValue = input.flag()
        break
      case 6:
        ignoreLease = input.flag()
        break
      default:
        input.skip()
    }
  }
  return { type: 'put', key, value, lease, prevKv, ignoreValue, ignoreLease }
}

export function writePut(out: ProtoWriter, request: PutRequest): void {
  out.flag(6, request.ignoreLease)
  out.flag(5, request.ignoreValue)
  out.flag(4, request.prevKv)
  out.bigint(3, request.lease)
  out.bytes(2, request.value)
  out.bytes(1, request.key)
}

export function readDeleteRange(input: ProtoReader): DeleteRangeRequest {
  let key = noBytes
  let rangeEnd = noBytes
  let prevKv = false
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        key = input.bytes()
        break
      case 2:
        rangeEnd = input.bytes()
        break
      case 3:
        prevKv = input.flag()
        break
      default:
        input.skip()
    }
  }
  return { type: 'deleteRange', key, rangeEnd, prevKv }
}

export function writeDeleteRange(out: ProtoWriter, request: DeleteRangeRequest): void {
  out.flag(3, request.prevKv)
  out.bytes(2, request.rangeEnd)
  out.bytes(1, request.key)
}

export function readCompaction(input: ProtoReader): CompactionRequest {
  let revision = 0
  let physical = false
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) revision = input.number()
    else if (field === 2) physical = input.flag()
    else input.skip()
  }
  return { revision, physical }
}

export function writeCompaction(out: ProtoWriter, request: CompactionRequest): void {
  out.flag(2, request.physical)
  out.number(1, request.revision)
}
