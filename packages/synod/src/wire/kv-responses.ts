import { readKeyValue, writeKeyValue } from './key-values.ts'
import type { DeleteRangeResult, KeyValue, RangeResult } from './requests.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'
import { emptyHeader, readHeader, type ResponseHeader } from './response-header.ts'

// The protobuf codecs for etcd's range, put and delete responses. The server writes them from the store's _results_,
// which have no header yet, and the client reads them as _responses_. The numbers are the field numbers in rpc.proto.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. `ProtoWriter` works backward, so
// fields are written in descending order, lists from their last element, and the header (field 1) last.

export interface RangeResponse extends Omit<RangeResult, 'revision'> {
  readonly header: ResponseHeader
}

export interface PutResponse {
  readonly type: 'put'
  readonly header: ResponseHeader
  readonly prevKv: KeyValue | undefined
}

export interface DeleteRangeResponse extends Omit<DeleteRangeResult, 'revision'> {
  readonly header: ResponseHeader
}

function writeKeyValues(out: ProtoWriter, field: number, kvs: readonly KeyValue[]): void {
  for (let i = kvs.length - 1; i >= 0; i--) {
    const kv = kvs[i]
    if (kv !== undefined) writeKeyValue(out, field, kv)
  }
}

/** Writes all fields of a RangeResponse except its header. */
export function writeRangeResult(out: ProtoWriter, result: Pick<RangeResult, 'kvs' | 'more' | 'count'>): void {
  out.number(4, result.count)
  out.flag(3, result.more)
  writeKeyValues(out, 2, result.kvs)
}

export function readRangeResponse(input: ProtoReader): RangeResponse {
  let header = emptyHeader
  const kvs: KeyValue[] = []
  let more = false
  let count = 0
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        header = readHeader(input)
        break
      case 2:
        kvs.push(readKeyValue(input))
        break
      case 3:
        more = input.flag()
        break
      case 4:
        count = input.number()
        break
      default:
        input.skip()
    }
  }
  return { type: 'range', header, kvs, more, count }
}

/** Writes all fields of a PutResponse except its header. */
export function writePutResult(out: ProtoWriter, prevKv: KeyValue | undefined): void {
  if (prevKv !== undefined) writeKeyValue(out, 2, prevKv)
}

export function readPutResponse(input: ProtoReader): PutResponse {
  let header = emptyHeader
  let prevKv: KeyValue | undefined
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) header = readHeader(input)
    else if (field === 2) prevKv = readKeyValue(input)
    else input.skip()
  }
  return { type: 'put', header, prevKv }
}

/** Writes all fields of a DeleteRangeResponse except its header. */
export function writeDeleteRangeResult(out: ProtoWriter, result: Pick<DeleteRangeResult, 'deleted' | 'prevKvs'>): void {
  writeKeyValues(out, 3, result.prevKvs)
  out.number(2, result.deleted)
}

export function readDeleteRangeResponse(input: ProtoReader): DeleteRangeResponse {
  let header = emptyHeader
  let deleted = 0
  const prevKvs: KeyValue[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        header = readHeader(input)
        break
      case 2:
        deleted = input.number()
        break
      case 3:
        prevKvs.push(readKeyValue(input))
        break
      default:
        input.skip()
    }
  }
  return { type: 'deleteRange', header, deleted, prevKvs }
}
