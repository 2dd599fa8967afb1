import type { Unary } from 'synod/internal/grpc'
import { checkRange, isSerializable } from 'synod/internal/store'
import type { RangeRequest, TxnRequest } from 'synod/internal/store'
import { readRange, RequestReader, writeRangeResult } from 'synod/internal/wire'
import { decodeTxn } from '../../config/decoding-limits.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { readForRange, readLinearizable, readSerializable } from '../reads.ts'
import { isLarge, LongResponse } from './long-response.ts'
import { reserve } from './response-memory.ts'
import { encodedBytes, expectedResponseBytes } from './response-size.ts'

// Serves KV/Range and read-only transactions. The transport reuses the memory of the encoded request (`message`), so a
// request that has to wait needs a copy.
//
// Before a response is built, `reserve` reserves memory for it. If none is available, it returns false, and calls
// `retry` later, which handles the request again from the permission check on.
//
// A `LongResponse` encodes and sends a response that may be large, in steps. Its `read` evaluates a request first,
// while its `send` takes a finished result.

type Parts = Needs<'config' | 'member' | 'responses' | 'access'>

export function range(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readRange(new RequestReader(message))
  const refused = checkRange(request)
  if (refused !== undefined) return refuse(call, refused)

  // `readForRange` reads `request` at once, but may delay its callback until this member's store is recent enough. The
  // keys in `request` are views into `message`, so the callback gets a copy.
  const requestCopy = { ...request, key: request.key.slice(), rangeEnd: request.rangeEnd.slice() }
  readForRange(etcd.member, call, request, () => answerRange(etcd, call, requestCopy))
}

function answerRange(etcd: Parts, call: Unary, request: RangeRequest): void {
  const forbidden = etcd.access.checkRequest(call, request)
  if (forbidden !== undefined) return refuse(call, forbidden)

  const retry = (): void => answerRange(etcd, call, request)
  const isSingleKey = request.rangeEnd.length === 0
  if (isSingleKey) return answerSingleKey(etcd, call, request, retry)

  // The size of a range is not known in advance, so the response reserves its memory while it reads.
  const response = new LongResponse(etcd, call, (bytes) => reserve(etcd, call, bytes, retry))
  response.read(request)
}

function answerSingleKey(etcd: Parts, call: Unary, request: RangeRequest, retry: () => void): void {
  const result = etcd.member.store.range(request)
  if (result.type === 'error') return refuse(call, result)

  if (!reserve(etcd, call, encodedBytes(result.kvs), retry)) return

  // A `LongResponse` sends a large value without copying it. 'read' says that the request has changed nothing, so a
  // failure is reported as a rejection, and not as an unknown outcome.
  if (isLarge(result)) return new LongResponse(etcd, call).send(result, 'read')

  // A small result is encoded at once. `begin` returns the writer, and `finish` the complete response.
  writeRangeResult(etcd.responses.begin(), result)
  call.respond(etcd.responses.finish(result.revision))
}

/**
 * A read-only transaction needs no log entry. Like a range, it runs as soon as this member's store is recent enough.
 */
export function readOnlyTxn(etcd: Parts, call: Unary, message: Uint8Array, request: TxnRequest): void {
  // The keys in `request` are views into `message`, so the copy is decoded from a copy of the message.
  const requestCopy = decodeTxn(etcd.config, message.slice())
  const answer = (): void => answerTxn(etcd, call, requestCopy)

  // A client accepts stale data by marking its operations as `serializable`. A transaction that has only comparisons
  // cannot carry that mark, so it is always linearizable.
  const hasOperations = request.success.length + request.failure.length > 0
  const acceptsStaleData = hasOperations && isSerializable(request)
  if (acceptsStaleData) readSerializable(etcd.member, call, requestedRevisionOf(request), answer)
  else readLinearizable(etcd.member, call, answer)
}

function answerTxn(etcd: Parts, call: Unary, request: TxnRequest): void {
  const forbidden = etcd.access.checkRequest(call, request)
  if (forbidden !== undefined) return refuse(call, forbidden)

  const { store } = etcd.member
  const retry = (): void => answerTxn(etcd, call, request)
  if (!reserve(etcd, call, expectedResponseBytes(store, request), retry)) return

  new LongResponse(etcd, call).read(request)
}

/** The newest revision that the reads of a transaction ask for by number, or 0 if they all read the current state. */
function requestedRevisionOf(request: TxnRequest): number {
  let newest = 0
  for (const operation of [...request.success, ...request.failure]) {
    if (operation?.type === 'range') newest = Math.max(newest, operation.revision)
    else if (operation?.type === 'txn') newest = Math.max(newest, requestedRevisionOf(operation))
  }
  return newest
}
