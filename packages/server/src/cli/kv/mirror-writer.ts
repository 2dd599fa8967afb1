import { putOf } from 'synod/internal/store'
import type { KeyValue, RequestOp } from 'synod/internal/store'
import { noBytes, readTxnResponse, writeTxn } from 'synod/internal/wire'
import type { WatchedEvent } from 'synod/internal/wire'
import type { Client } from '../client.ts'
import { atDestination } from './destination.ts'

/** etcd's default limit on the operations in one transaction. */
const operationsPerTxnMax = 128
/** The keys and values in one transaction. This leaves a margin below etcd's default limit on a request's size. */
const bytesPerTxnMax = 1024 * 1024

/** In each key that is copied, the `source` prefix is replaced with the `destination` prefix. */
export interface MirrorPrefixes {
  readonly source: Uint8Array
  readonly destination: Uint8Array
}

/**
 * Writes the source's keys and changes to the destination of `synod make-mirror`. Each call uses one transaction, or
 * several if the data exceeds etcd's limits.
 */
export class MirrorWriter {
  /** How many keys were written or deleted. */
  changesWritten = 0
  private readonly destination: Client
  private readonly prefixes: MirrorPrefixes

  constructor(destination: Client, prefixes: MirrorPrefixes) {
    this.destination = destination
    this.prefixes = prefixes
  }

  async writeKeys(kvs: readonly KeyValue[]): Promise<void> {
    await this.writeInBatches(kvs.map((kv) => this.putFor(kv)))
  }

  async writeEvents(events: readonly WatchedEvent[]): Promise<void> {
    await this.writeInBatches(events.map(({ isDeletion, kv }) => (isDeletion ? this.deletionFor(kv) : this.putFor(kv))))
  }

  private async writeInBatches(operations: readonly RequestOp[]): Promise<void> {
    let batch: RequestOp[] = []
    let batchBytes = 0
    for (const operation of operations) {
      // Only puts count toward the size. The type `RequestOp` includes undefined, which does not occur here.
      const operationBytes = operation?.type === 'put' ? operation.key.length + operation.value.length : 0
      const wouldOverflow = batch.length === operationsPerTxnMax || batchBytes + operationBytes > bytesPerTxnMax
      if (batch.length > 0 && wouldOverflow) {
        await this.writeTransaction(batch)
        batch = []
        batchBytes = 0
      }
      batch.push(operation)
      batchBytes += operationBytes
    }
    if (batch.length > 0) await this.writeTransaction(batch)
  }

  private async writeTransaction(operations: readonly RequestOp[]): Promise<void> {
    // A transaction without comparisons always runs its `success` branch.
    const request = { type: 'txn', compare: [], success: operations, failure: [] } as const
    // Restart the command's timeout, so that each transaction gets all of it.
    this.destination.startClock()
    try {
      await this.destination.change('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), readTxnResponse)
    } catch (error) {
      throw atDestination(error)
    }
    this.changesWritten += operations.length
  }

  private putFor({ key, value }: KeyValue): RequestOp {
    return putOf(this.destinationKey(key), value)
  }

  private deletionFor({ key }: KeyValue): RequestOp {
    return { type: 'deleteRange', key: this.destinationKey(key), rangeEnd: noBytes, prevKv: false }
  }

  private destinationKey(sourceKey: Uint8Array): Uint8Array {
    return Buffer.concat([this.prefixes.destination, sourceKey.subarray(this.prefixes.source.length)])
  }
}
