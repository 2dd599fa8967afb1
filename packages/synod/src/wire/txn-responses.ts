import {
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  writeDeleteRangeResult,
  writePutResult,
  writeRangeResult,
  type DeleteRangeResponse,
  type PutResponse,
  type RangeResponse,
} from './kv-responses.ts'
import type { TxnResult } from './requests.ts'
import { noBytes, TooDeep } from './protobuf.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'
import { emptyHeader, readHeader, writeRevisionHeader, type ResponseHeader } from './response-header.ts'

// The protobuf codec for etcd's TxnResponse. The server writes it from the store's _result_, which has no header yet,
// and the client reads it as a _response_. The numbers are the field numbers in etcd's rpc.proto.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. A nested message is read between
// `enter` and `leave`, and written between `begin` and `end`, which takes its field number. `ProtoWriter` works
// backward, so fields are written in descending order, lists from their last element, and the header (field 1) last.

export interface TxnResponse {
  readonly type: 'txn'
  readonly header: ResponseHeader
  readonly succeeded: boolean
  readonly responses: readonly ResponseOp[]
}

/** The response to one operation of a transaction. It is undefined if the server sent an empty one. */
export type ResponseOp = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse | undefined

/** Writes all fields of a TxnResponse except its header. */
export function writeTxnResult(out: ProtoWriter, result: Pick<TxnResult, 'succeeded' | 'responses'>): void {
  for (let i = result.responses.length - 1; i >= 0; i--) {
    const response = result.responses[i]
    if (response === undefined) continue

    // The response is nested twice. It is field 1, 2, 3 or 4 of a ResponseOp, depending on its type, and the ResponseOp
    // is an element of the list in field 3. Both messages end at the same byte, so one mark serves for both.
    const mark = out.begin()
    switch (response.type) {
      case 'range':
        writeRangeResult(out, response)
        writeRevisionHeader(out, response.revision)
        out.end(1, mark)
        break
      case 'put':
        writePutResult(out, response.prevKv)
        writeRevisionHeader(out, response.revision)
        out.end(2, mark)
        break
      case 'deleteRange':
        writeDeleteRangeResult(out, response)
        writeRevisionHeader(out, response.revision)
        out.end(3, mark)
        break
      case 'txn':
        writeTxnResult(out, response)
        // The header of a nested transaction is present, but empty.
        out.element(1, noBytes)
        out.end(4, mark)
        break
    }
    out.end(3, mark)
  }
  out.flag(2, result.succeeded)
}

/** Just above the 128 levels that a valid transaction can nest (`txnDepthMax`). The limit protects the stack. */
const depthMax = 130

export function readTxnResponse(input: ProtoReader, depth = 1): TxnResponse {
  if (depth > depthMax) throw new TooDeep(`a response nests more than ${depthMax} levels`)

  let header = emptyHeader
  let succeeded = false
  const responses: ResponseOp[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) header = readHeader(input)
    else if (field === 2) succeeded = input.flag()
    else if (field === 3) {
      const outer = input.enter()
      responses.push(readResponseOp(input, depth))
      input.leave(outer)
    } else input.skip()
  }
  return { type: 'txn', header, succeeded, responses }
}

/**
 * Reads the response to one operation. Fields 1 to 4 are its alternatives. If several are present, the last one counts.
 */
function readResponseOp(input: ProtoReader, depth: number): ResponseOp {
  let op: ResponseOp
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field > 4) {
      input.skip()
      continue
    }

    const outer = input.enter()
    if (field === 1) op = readRangeResponse(input)
    else if (field === 2) op = readPutResponse(input)
    else if (field === 3) op = readDeleteRangeResponse(input)
    else op = readTxnResponse(input, depth + 1)
    input.leave(outer)
  }
  return op
}
