import type { TxnRequest } from 'synod/internal/store'
import { listLengthMax, readTxnWithin } from 'synod/internal/wire'
import { memoryHere } from '../base/memory.ts'
import type { ServerConfig } from './server-config.ts'

// Limits the number of elements in a client's request. An element of two bytes in the request can take hundreds on the
// heap once it is decoded, so a limit on the request's size is not enough.

export type TxnSettings = Pick<ServerConfig, 'maxTxnOps'>

const { heapBytes } = memoryHere()

/**
 * The most operations that a transaction may have in all, counting those of nested transactions. The limit allows 2 KiB
 * of heap for each operation, because a transaction is decoded several times: to be checked, logged and applied.
 */
const totalOperationsMax = Math.floor(heapBytes / 2048)

/**
 * Decodes a client's transaction. Throws `TooMany` as soon as it exceeds `--max-txn-ops` or `totalOperationsMax`,
 * before it can fill the heap.
 */
export function decodeTxn({ maxTxnOps }: TxnSettings, message: Uint8Array): TxnRequest {
  return readTxnWithin(message, maxTxnOps, totalOperationsMax)
}

/** The limits for one message in JSON. */
export interface JsonLimits {
  readonly arrayLengthMax: number
  /** Counts every object, array, string, number and literal. */
  readonly valuesMax: number
}

/**
 * A JSON message may have one value for each KiB of the heap limit. An array may be as long as a list in a gRPC request
 * (`listLengthMax`), or as the operations of a transaction if `--max-txn-ops` allows more.
 */
export function jsonLimits({ maxTxnOps }: TxnSettings): JsonLimits {
  return { arrayLengthMax: Math.max(maxTxnOps, listLengthMax), valuesMax: Math.floor(heapBytes / 1024) }
}
