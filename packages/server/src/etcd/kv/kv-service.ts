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
import { answerNow, refuse, requestTooLarge } from '../failures.ts'
import type { Status } from '../failures.ts'
import { readForRange, readLinearizable, readSerializable } from '../reads.ts'
import { propose, refuseSpace, WriteCall } from '../writes.ts'
import { isLarge, LongResponse } from './long-response.ts'
import { encodedBytes, expectedResponseBytes } from './response-size.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'space' | 'deletions'>

// The handlers of etcdserverpb.KV. Requests are validated here, before they are proposed, because every member must be
// able to apply whatever is committed.
//
// Before a response with key-value pairs is built, the handler reserves memory for it from the transport. If too many
// responses are unread, the request waits and is then handled again from the start.

export function put(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readPut(new RequestReader(message))
  const refused = checkPut(request) ?? tooLarge(etcd, message) ?? refuseSpace(etcd, call, request)
  if (refused !== undefined) return refuse(call, refused)

  if (request.prevKv && !reserveForWrite(etcd, call, message, request, put)) return
  propose(etcd, call, request)
}

export function deleteRange(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readDeleteRange(new RequestReader(message))
  const refused = checkDeleteRange(request) ?? tooLarge(etcd, message)
  if (refused !== undefined) return refuse(call, refused)

  if (!reserveForWrite(etcd, call, message, request, deleteRange)) return

  const onResult = etcd.deletions.watch(call, request, message)
  etcd.access.submitFor(call, request, new ReadingWrite(etcd, call, onResult))
}

export function txn(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decodeTxn(etcd.config, message)
  const refused = checkTxn(request, etcd.member.store.compacted, etcd.config.maxTxnOps)
  if (refused !== undefined) return refuse(call, refused)

  const tooManyComparisons = checkComparisons(request, etcd.member.store.tree)
  // Do not reveal the number of keys to a client that may not read them.
  if (tooManyComparisons !== undefined) return refuse(call, etcd.access.forbidden(call, request) ?? tooManyComparisons)

  if (isReadOnly(request)) return readOnlyTxn(etcd, call, message, request)

  const refusedWrite = tooLarge(etcd, message) ?? refuseSpace(etcd, call, request)
  if (refusedWrite !== undefined) return refuse(call, refusedWrite)

  if (!reserveForWrite(etcd, call, message, request, txn)) return

  const onResult = etcd.deletions.watch(call, request, message)
  etcd.access.submitFor(call, request, new ReadingWrite(etcd, call, onResult))
}

export function compact(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision, physical } = readCompaction(new RequestReader(message))
  propose(etcd, call, { type: 'compact', revision, physical })
}

export function range(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = readRange(new RequestReader(message))
  const refused = checkRange(request)
  if (refused !== undefined) return refuse(call, refused)

  // The message is only valid during the call, and the request may have to wait.
  const kept = { ...request, key: request.key.slice(), rangeEnd: request.rangeEnd.slice() }
  readForRange(etcd.member, call, request, () => answerRange(etcd, call, kept))
}

function answerRange(etcd: Parts, call: Unary, request: RangeRequest): void {
  const forbidden = etcd.access.forbidden(call, request)
  if (forbidden !== undefined) return refuse(call, forbidden)

  const retry = (): void => answerRange(etcd, call, request)
  const isSingleKey = request.rangeEnd.length === 0
  if (!isSingleKey) {
    const response = new LongResponse(etcd, call, (bytes) => reserve(etcd, call, bytes, retry))
    return response.read(request)
  }

  const result = etcd.member.store.range(request)
  if (result.type === 'error') return refuse(call, result)

  if (!reserve(etcd, call, encodedBytes(result.kvs), retry)) return

  if (isLarge(result)) return new LongResponse(etcd, call).send(result, 'read')
  writeRangeResult(etcd.responses.begin(), result)
  call.respond(etcd.responses.finish(result.revision))
}

/** A read-only transaction needs no log entry: a linearizable read is enough. */
function readOnlyTxn(etcd: Parts, call: Unary, message: Uint8Array, request: TxnRequest): void {
  const hasOperations = request.success.length + request.failure.length > 0
  const kept = decodeTxn(etcd.config, message.slice())
  const run = (): void => answerTxn(etcd, call, kept)

  // A transaction with only comparisons has no `serializable` field, so it is always linearizable.
  if (hasOperations && isSerializable(request)) readSerializable(etcd.member, call, requestedRevisionOf(request), run)
  else readLinearizable(etcd.member, call, run)
}

function answerTxn(etcd: Parts, call: Unary, request: TxnRequest): void {
  const forbidden = etcd.access.forbidden(call, request)
  if (forbidden !== undefined) return refuse(call, forbidden)

  const { store } = etcd.member
  const retry = (): void => answerTxn(etcd, call, request)
  if (!reserve(etcd, call, expectedResponseBytes(store, request), retry)) return

  new LongResponse(etcd, call).read(request)
}

/**
 * Reserves memory for a response, and returns true if it may be built now. Returns false if it has to wait until
 * clients have read earlier responses; `retry` is called then. A read that is evaluated later is still linearizable.
 */
function reserve(etcd: Parts, call: Unary, bytes: number, retry: () => void): boolean {
  const granted = (): void => {
    if (!call.cancelled) answerNow(call, retry)
  }

  return call.reserve?.(Math.min(bytes, etcd.responses.out.bytesMax), granted) ?? true
}

/**
 * Reserves memory for a write's response, and returns true if the write may be proposed now. Otherwise `handler` is
 * called again later. A write has to wait before it is proposed, because its response cannot be postponed afterwards.
 */
function reserveForWrite(
  etcd: Parts,
  call: Unary,
  message: Uint8Array,
  request: RequestOp,
  handler: typeof put,
): boolean {
  const bytes = expectedResponseBytes(etcd.member.store, request)
  if (reserve(etcd, call, bytes, () => handler(etcd, call, kept))) return true

  // The retry above runs later, with this copy. Copying only now keeps it off the common path.
  const kept = message.slice()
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

/** A transaction or deletion that may return many pairs. They are read after it has been applied, in steps. */
export class ReadingWrite extends WriteCall implements LateReader {
  private readonly etcd: Needs<'member' | 'responses'>
  /** Created only if the response needs it. */
  private long: LongResponse | undefined = undefined

  constructor(etcd: Needs<'member' | 'responses'>, call: Unary, onResult?: (result: OperationResult) => void) {
    super(etcd.responses, call, onResult)
    this.etcd = etcd
  }

  /** The store hands the pairs that it has left unread to this object's `readLater`. */
  get reader(): LateReader {
    return this
  }

  readLater(result: ResponseOp, pairs: UnreadPairs): void {
    this.response.readLater(result, pairs)
  }

  protected override respond(result: OperationResult): void {
    const hasPairs = result.type === 'txn' || result.type === 'deleteRange'
    if (hasPairs && (this.long !== undefined || isLarge(result))) this.response.send(result, 'write')
    else super.respond(result)
  }

  private get response(): LongResponse {
    this.long ??= new LongResponse(this.etcd, this.call)
    return this.long
  }
}
