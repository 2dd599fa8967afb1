import type { Unary } from 'synod/internal/grpc'
import { checkComparisons, checkDeleteRange, checkPut, checkTxn, isReadOnly } from 'synod/internal/store'
import type { DeleteRangeRequest, TxnRequest } from 'synod/internal/store'
import { readCompaction, readDeleteRange, readPut, RequestReader } from 'synod/internal/wire'
import { decodeTxn } from '../../config/decoding-limits.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { requestTooLarge } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import { propose, refuseSpace } from '../writes.ts'
import { BulkWriteCall } from './bulk-write-call.ts'
import { readOnlyTxn } from './kv-reads.ts'
import { reserveForWrite } from './response-memory.ts'

// The handlers of etcdserverpb.KV that write. Each receives the member's components (`etcd`), the gRPC call, and the
// encoded request (`message`). Range and read-only transactions are served by kv-reads.ts.
//
// A write is validated here, before it is proposed, because every member must be able to apply whatever is committed.
// The validating functions (`check...`, `tooLarge` and `refuseSpace`) return an error, or undefined if all is well.
// `refuse` then sends that error to the client.
//
// If the response may have key-value pairs, `reserveForWrite` first reserves memory for it. If none is available, it
// returns false, and calls the handler again later.

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'space' | 'deletions'>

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

/** Proposes a write that may delete and return many keys. If it does delete many, the member logs a warning. */
function proposeBulkWrite(
  etcd: Parts,
  call: Unary,
  message: Uint8Array,
  request: DeleteRangeRequest | TxnRequest,
): void {
  // `BulkWriteCall` receives the write's result, and passes it to `reportIfLarge`.
  const reportIfLarge = etcd.deletions.track(call, request, message)
  etcd.access.submitFor(call, request, new BulkWriteCall(etcd, call, reportIfLarge))
}

export function compact(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision, physical } = readCompaction(new RequestReader(message))
  propose(etcd, call, { type: 'compact', revision, physical })
}

function tooLarge(etcd: Parts, message: Uint8Array): Status | undefined {
  return message.length > etcd.config.maxRequestBytes ? requestTooLarge : undefined
}
