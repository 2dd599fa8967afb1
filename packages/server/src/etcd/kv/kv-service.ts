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

// etcdserverpb.KV. Requests are validated here, before they are proposed, because every member must be able to apply
// whatever is committed.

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
  etcd.access.submitFor(call, request, new ReadingWrite(etcd, call, etcd.deletions.watch(call, request, message)))
}

export function txn(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decodeTxn(etcd.config, message)
  const refused = checkTxn(request, etcd.member.store.compacted, etcd.config.maxTxnOps)
  if (refused !== undefined) return refuse(call, refused)
  const tooMany = checkComparisons(request, etcd.member.store.tree)
  // Do not reveal the number of keys to a client that may not read them.
  if (tooMany !== undefined) return refuse(call, etcd.access.forbidden(call, request) ?? tooMany)
  if (isReadOnly(request)) return readOnlyTxn(etcd, call, message, request)
  const tooMuch = tooLarge(etcd, message) ?? refuseSpace(etcd, call, request)
  if (tooMuch !== undefined) return refuse(call, tooMuch)
  if (!reserveForWrite(etcd, call, message, request, txn)) return
  etcd.access.submitFor(call, request, new ReadingWrite(etcd, call, etcd.deletions.watch(call, request, message)))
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
  if (request.rangeEnd.length > 0)
    return new LongResponse(etcd, call, (bytes) => reserve(etcd, call, bytes, retry)).read(request)
  const result = etcd.member.store.range(request)
  if (result.type === 'error') return refuse(call, result)
  if (!reserve(etcd, call, encodedBytes(result.kvs), retry)) return
  if (isLarge(result)) return new LongResponse(etcd, call).send(result, 'read')
  writeRangeResult(etcd.responses.begin(), result)
  call.respond(etcd.responses.finish(result.revision))
}

/** A read-only transaction needs no log entry: a linearizable read is enough. */
function readOnlyTxn(etcd: Parts, call: Unary, message: Uint8Array, request: TxnRequest): void {
  const asks = request.success.length + request.failure.length
  const kept = decodeTxn(etcd.config, message.slice())
  const run = (): void => answerTxn(etcd, call, kept)
  // A transaction with only comparisons has no `serializable` field, so it is always linearizable.
  if (asks > 0 && isSerializable(request)) readSerializable(etcd.member, call, askedRevisionOf(request), run)
  else readLinearizable(etcd.member, call, run)
}

function answerTxn(etcd: Parts, call: Unary, request: TxnRequest): void {
  const forbidden = etcd.access.forbidden(call, request)
  if (forbidden !== undefined) return refuse(call, forbidden)
  const { store } = etcd.member
  if (!reserve(etcd, call, expectedResponseBytes(store, request), () => answerTxn(etcd, call, request))) return
  new LongResponse(etcd, call).read(request)
}

/**
 * Returns false if the response has to wait until clients have read earlier ones; `retry` is called then. A read that is
 * evaluated later is still linearizable.
 */
function reserve(etcd: Parts, call: Unary, bytes: number, retry: () => void): boolean {
  const granted = (): void => {
    if (!call.cancelled) answerNow(call, retry)
  }
  return call.reserve?.(Math.min(bytes, etcd.responses.out.bytesMax), granted) ?? true
}

/** A write waits before it is proposed, because its response cannot be postponed once it is applied. */
function reserveForWrite(
  etcd: Parts,
  call: Unary,
  message: Uint8Array,
  request: RequestOp,
  again: typeof put,
): boolean {
  const bytes = expectedResponseBytes(etcd.member.store, request)
  if (reserve(etcd, call, bytes, () => again(etcd, call, kept))) return true
  const kept = message.slice()
  return false
}

function tooLarge(etcd: Parts, message: Uint8Array): Status | undefined {
  return message.length > etcd.config.maxRequestBytes ? requestTooLarge : undefined
}

/** The newest revision that the reads of a transaction ask for by number, or 0 if they all read the current state. */
function askedRevisionOf(request: TxnRequest): number {
  return [...request.success, ...request.failure].reduce((newest, op) => {
    if (op?.type === 'range') return Math.max(newest, op.revision)
    return op?.type === 'txn' ? Math.max(newest, askedRevisionOf(op)) : newest
  }, 0)
}

/** A transaction or deletion that may return many pairs. They are read after it has been applied, in steps. */
export class ReadingWrite extends WriteCall implements LateReader {
  private readonly etcd: Needs<'member' | 'responses'>
  private long: LongResponse | undefined = undefined

  constructor(etcd: Needs<'member' | 'responses'>, call: Unary, onResult?: (result: OperationResult) => void) {
    super(etcd.responses, call, onResult)
    this.etcd = etcd
  }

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
    return (this.long ??= new LongResponse(this.etcd, this.call))
  }
}
