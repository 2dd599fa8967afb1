import type { Unary } from 'synod/internal/grpc'
import {
  checkComparisons,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
  isSerializable,
} from 'synod/internal/store'
import type {
  DeleteRangeRequest,
  LateReader,
  OperationResult,
  RangeRequest,
  RequestOp,
  ResponseOp,
  TxnRequest,
  UnreadPairs,
} from 'synod/internal/store'
import {
  readCompaction,
  readDeleteRange,
  readPut,
  readRange,
  writeRangeResult,
  RequestReader,
} from 'synod/internal/wire'
import { decodeTxn } from '../../config/decoding-limits.ts'
import type { Needs } from '../parts.ts'
import { answerNow, refuse } from '../failures.ts'
import { requestTooLarge } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import { readForRange, readLinearizable, readSerializable } from '../reads.ts'
import { propose, refuseSpace, WriteCall } from '../writes.ts'
import { isLarge, LongResponse } from './long-response.ts'
import { encodedBytes, expectedResponseBytes } from './response-size.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'space' | 'deletions'>

// The handlers of etcdserverpb.KV. Each receives the member's components (`etcd`), the gRPC call, and the encoded
// request (`message`). The transport reuses the memory of `message`, so a request that has to wait needs a copy.
//
// A write is validated here, before it is proposed, because every member must be able to apply whatever is committed.
// The validating functions (`check...`, `tooLarge` and `refuseSpace`) return an error, or undefined if all is well.
// `refuse` then sends that error to the client.
//
// Clients that do not read their responses could fill the member's memory. So before a handler builds a response with
// key-value pairs, it reserves the memory from the transport. If none is available, the request waits, and is later
// handled again from the start.

export function put(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readPut(new RequestReader(message))
  const refused = checkPut(request) ?? tooLarge(etcd, message) ?? refuseSpace(etcd, call, request)
  if (refused !== undefined) return refuse(call, refused)

  // With `prevKv`, the response contains the key's previous value.
  if (request.prevKv && !reserveForWrite(etcd, call, message, request, put)) return
  propose(etcd, call, request)
}

export function deleteRange(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readDeleteRange(new RequestReader(message))
  const refused = checkDeleteRange(request) ?? tooLarge(etcd, message)
  if (refused !== undefined) return refuse(call, refused)

  if (!reserveForWrite(etcd, call, message, request, deleteRange)) return
  proposeBulkWrite(etcd, call, message, request)
}

export function txn(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decodeTxn(etcd.config, message)
  const refused = checkTxn(request, etcd.member.store.compacted, etcd.config.maxTxnOps)
  if (refused !== undefined) return refuse(call, refused)

  const tooManyComparisons = checkComparisons(request, etcd.member.store.tree)
  if (tooManyComparisons !== undefined) {
    // This error reveals how many keys a range has. A client that may not read them gets a permission error instead.
    return refuse(call, etcd.access.checkRequest(call, request) ?? tooManyComparisons)
  }

  if (isReadOnly(request)) return readOnlyTxn(etcd, call, message, request)

  const refusedWrite = tooLarge(etcd, message) ?? refuseSpace(etcd, call, request)
  if (refusedWrite !== undefined) return refuse(call, refusedWrite)

  if (!reserveForWrite(etcd, call, message, request, txn)) return
  proposeBulkWrite(etcd, call, message, request)
}

/**
 * Proposes a write that may delete and return many keys. If it turns out to delete many, `etcd.deletions` reports that
 * to its listener.
 */
function proposeBulkWrite(
  etcd: Parts,
  call: Unary,
  message: Uint8Array,
  request: DeleteRangeRequest | TxnRequest,
): void {
  const reportIfLarge = etcd.deletions.track(call, request, message)
  etcd.access.submitFor(call, request, new BulkWriteCall(etcd, call, reportIfLarge))
}

export function compact(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision, physical } = readCompaction(new RequestReader(message))
  propose(etcd, call, { type: 'compact', revision, physical })
}

export function range(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readRange(new RequestReader(message))
  const refused = checkRange(request)
  if (refused !== undefined) return refuse(call, refused)

  // `readForRange` may wait until this member's store is recent enough, and the keys are views into `message`.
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

  // A `LongResponse` sends a large value without copying it.
  if (isLarge(result)) return new LongResponse(etcd, call).send(result, 'read')

  writeRangeResult(etcd.responses.begin(), result)
  call.respond(etcd.responses.finish(result.revision))
}

/**
 * A read-only transaction needs no log entry. Like a range, it runs as soon as this member's store is recent enough.
 */
function readOnlyTxn(etcd: Parts, call: Unary, message: Uint8Array, request: TxnRequest): void {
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

/**
 * Reserves memory for a response, and returns true if the response may be built now. Otherwise returns false, and calls
 * `retry` when clients have read enough earlier responses. The delay does not harm a linearizable read, which then only
 * sees a newer state.
 */
function reserve(etcd: Parts, call: Unary, bytes: number, retry: () => void): boolean {
  const onMemoryAvailable = (): void => {
    // `answerNow` runs `retry`, and fails the call if the response is too long.
    if (!call.cancelled) answerNow(call, retry)
  }

  // `bytes` may be Infinity, but no response exceeds `bytesMax`. A transport without `reserve` has no limit.
  return call.reserve?.(Math.min(bytes, etcd.responses.out.bytesMax), onMemoryAvailable) ?? true
}

/**
 * Reserves memory for a write's response, and returns true if the write may be proposed now. Otherwise returns false,
 * and later calls `handler` again with the same request. The waiting has to happen before the proposal, because the
 * response to a write that has been applied cannot be postponed.
 */
function reserveForWrite(
  etcd: Parts,
  call: Unary,
  message: Uint8Array,
  request: RequestOp,
  handler: typeof put,
): boolean {
  const bytes = expectedResponseBytes(etcd.member.store, request)

  // A retry needs a copy of the message. To avoid that copy in the usual case, it is made only after `reserve` has
  // refused. The callback can still use `messageCopy`, because the callback never runs before this function returns.
  if (reserve(etcd, call, bytes, () => handler(etcd, call, messageCopy))) return true
  const messageCopy = message.slice()
  return false
}

function tooLarge(etcd: Parts, message: Uint8Array): Status | undefined {
  return message.length > etcd.config.maxRequestBytes ? requestTooLarge : undefined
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

/**
 * A proposed transaction or deletion that waits for its result. The base class, `WriteCall`, passes the result to
 * `respond`, and encodes it in one go. That would block the member if the result had many key-value pairs.
 *
 * So the store leaves long lists of pairs out of the result, and hands them to `readLater` while it applies the write.
 * Such a result, and any other large one, is sent as a `LongResponse`, which reads and encodes it in steps.
 */
export class BulkWriteCall extends WriteCall implements LateReader {
  private readonly etcd: Needs<'member' | 'responses'>
  private longResponse: LongResponse | undefined = undefined

  constructor(etcd: Needs<'member' | 'responses'>, call: Unary, onResult?: (result: OperationResult) => void) {
    super(etcd.responses, call, onResult)
    this.etcd = etcd
  }

  /** The store looks here for the object that takes the long lists of pairs, which is this call itself. */
  get reader(): LateReader {
    return this
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.ensureLongResponse().readLater(result, pairs)
  }

  protected override respond(result: OperationResult): void {
    const mayHavePairs = result.type === 'txn' || result.type === 'deleteRange'
    const hasUnreadPairs = this.longResponse !== undefined
    if (mayHavePairs && (hasUnreadPairs || isLarge(result))) this.ensureLongResponse().send(result, 'write')
    else super.respond(result)
  }

  private ensureLongResponse(): LongResponse {
    this.longResponse ??= new LongResponse(this.etcd, this.call)
    return this.longResponse
  }
}
