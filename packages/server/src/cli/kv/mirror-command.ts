import { Code } from 'synod/internal/grpc'
import { putOf, rangeOf } from 'synod/internal/store'
import type { KeyValue, RequestOp } from 'synod/internal/store'
import { writeRange, writeTxn, readRangeResponse, readTxnResponse, noBytes } from 'synod/internal/wire'
import type { ResponseHeader, WatchedEvent } from 'synod/internal/wire'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { withClient } from '../client.ts'
import type { Client } from '../client.ts'
import { ClusterReplaced, Compacted, follow, prefixEnd, Rejected, Unknown } from '@synod/client/internal/cluster'
import { printJson, printLine, printWarning } from '../../terminal/output.ts'
import { onStopSignals } from '../../terminal/stop-signals.ts'
import { atDestination, destinationOptions } from './destination.ts'
import type { DestinationOptions } from './destination.ts'
import { keyPages } from './key-pages.ts'

export interface MirrorOptions extends DestinationOptions {
  readonly prefix?: string
  readonly rev?: number
  /** The prefix in the destination. `--no-dest-prefix` makes it false, which removes the prefix. */
  readonly destPrefix?: string | false
}

/** etcd's default limits for a transaction and a request, with a margin for the rest of the request. */
const operationsMax = 128
const bytesMax = 1024 * 1024
/** How often progress is printed. */
const reportMs = 30_000

/** `synod make-mirror`: copies the keys of a cluster to another one, and then each change, until it is stopped. */
export async function makeMirror(destination: string, options: MirrorOptions): Promise<number> {
  const target = await destinationOptions(destination, options)
  const stopping = new AbortController()
  const stop = (): void => stopping.abort()
  const removeSignalHandlers = onStopSignals(stop, () => process.exit(exitCodes.interrupted))
  try {
    return await withClient(options, async (from) =>
      withClient(target, async (to) => new Mirror(from, to, options, stopping.signal).run()),
    )
  } finally {
    removeSignalHandlers()
  }
}

/** The header of a linearizable read, which has the cluster's ID and revision. Any key will do for that. */
async function headerOf(client: Client): Promise<ResponseHeader> {
  const request = rangeOf(Uint8Array.of(0))
  const { header } = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse)
  return header
}

/**
 * Copies the keys under `prefix` from one cluster to another, where they get `newPrefix` instead. It first copies all
 * keys at one revision, and then follows the source's changes from there with a watch.
 */
class Mirror {
  private readonly source: Client
  private readonly destination: Client
  private readonly options: MirrorOptions
  private readonly stop: AbortSignal
  private readonly prefix: Uint8Array
  private readonly newPrefix: Uint8Array
  /** How many keys were written or deleted. */
  private changes = 0
  /** The destination is complete up to this revision. 0 until the initial copy is done. */
  private revision = 0

  constructor(source: Client, destination: Client, options: MirrorOptions, stop: AbortSignal) {
    const { prefix = '', destPrefix = prefix } = options
    this.source = source
    this.destination = destination
    this.options = options
    this.stop = stop
    this.prefix = Buffer.from(prefix)
    this.newPrefix = Buffer.from(destPrefix === false ? '' : destPrefix)
  }

  async run(): Promise<number> {
    await this.checkDestination()
    if (this.options.rev === undefined) await this.copyKeys()
    else this.revision = this.options.rev - 1
    if (this.stop.aborted) return exitCodes.interrupted

    const timer = setInterval(() => void this.reportAndCheck(), reportMs)
    try {
      await this.followChanges()
    } catch (error) {
      if (error instanceof ClusterReplaced)
        throw new CommandError(`at the source, ${error.message}. Start again without --rev, with an empty destination`)
      if (error instanceof Compacted)
        throw new CommandError(
          `revision ${this.revision + 1} was compacted, so changes are lost: start again without --rev, with an empty destination`,
        )
      if (!(error instanceof Rejected || error instanceof Unknown)) throw error
      error.message += `\nTo continue: --rev ${this.revision + 1}`
      throw error
    } finally {
      clearInterval(timer)
    }

    await this.reportAndCheck()
    return exitCodes.ok
  }

  /** Mirroring into the source's own prefix would copy the copies forever. */
  private async checkDestination(): Promise<void> {
    const isInsideSource = Buffer.compare(this.newPrefix.subarray(0, this.prefix.length), this.prefix) === 0
    if (!isInsideSource) return

    // Clusters with the same initial settings have the same ID. If it is one cluster, the destination's revision must
    // also lie between two readings of the source's.
    const before = await headerOf(this.source)
    const atTarget = await headerOf(this.destination).catch((error: unknown) => {
      throw atDestination(error)
    })
    const after = await headerOf(this.source)
    const isWithin = before.revision <= atTarget.revision && atTarget.revision <= after.revision
    if (atTarget.clusterId === before.clusterId && isWithin)
      throw new UsageError('the destination is the same cluster: give a --prefix, and a --dest-prefix outside of it')
  }

  /** Copies the current keys in pages, all at one revision. */
  private async copyKeys(): Promise<void> {
    let revision = 0
    for await (const page of keyPages(this.source, this.prefix)) {
      revision = page.revision
      await this.write(page.kvs.map((kv) => this.putOf(kv)))
      if (this.stop.aborted) return
    }
    this.revision = revision
    this.report()
  }

  /** Copies later changes one revision at a time, so that a transaction stays atomic. */
  private async followChanges(): Promise<void> {
    const key = this.prefix.length === 0 ? Uint8Array.of(0) : this.prefix
    const followed = { key, rangeEnd: prefixEnd(this.prefix), startRevision: this.revision + 1, prevKv: false }
    for await (const changes of follow(this.source, followed, parseTime(this.options.commandTimeout), this.stop)) {
      let batch: RequestOp[] = []
      for (const [i, event] of changes.events.entries()) {
        batch.push(this.operationOf(event))
        const { modRevision } = event.kv
        const isLastOfRevision = changes.events[i + 1]?.kv.modRevision !== modRevision
        if (!isLastOfRevision) continue
        await this.write(batch)
        batch = []
        this.revision = modRevision
      }
      this.revision = changes.revision
    }
  }

  /** Splits the operations into transactions that etcd accepts. */
  private async write(operations: readonly RequestOp[]): Promise<void> {
    let batch: RequestOp[] = []
    let bytes = 0
    for (const operation of operations) {
      const size = operation?.type === 'put' ? operation.key.length + operation.value.length : 0
      const isFull = batch.length === operationsMax || bytes + size > bytesMax
      if (batch.length > 0 && isFull) {
        await this.transact(batch)
        batch = []
        bytes = 0
      }
      batch.push(operation)
      bytes += size
    }
    if (batch.length > 0) await this.transact(batch)
  }

  private async transact(success: readonly RequestOp[]): Promise<void> {
    const request = { type: 'txn', compare: [], success, failure: [] } as const
    this.destination.startClock()
    try {
      await this.destination.change('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), readTxnResponse)
    } catch (error) {
      throw atDestination(error)
    }
    this.changes += success.length
  }

  private operationOf({ isDeletion, kv }: WatchedEvent): RequestOp {
    if (!isDeletion) return this.putOf(kv)
    return { type: 'deleteRange', key: this.renamed(kv.key), rangeEnd: noBytes, prevKv: false }
  }

  private putOf({ key, value }: KeyValue): RequestOp {
    return putOf(this.renamed(key), value)
  }

  private renamed(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.newPrefix, key.subarray(this.prefix.length)])
  }

  /**
   * Reports progress, and warns if the source has no quorum. Such a source sends no changes, just like an idle one, but
   * the destination may then be behind, and the operator must not switch clients over to it.
   */
  private async reportAndCheck(): Promise<void> {
    this.report()
    this.source.startClock()
    try {
      await headerOf(this.source)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error
      // Any other refusal concerns the key that was read, or a client that is closing.
      if (error.code === Code.unavailable)
        printWarning(`the destination may be stale, because no source endpoint can reach a quorum:\n${error.message}`)
    }
  }

  private report(): void {
    const { changes, revision } = this
    if (this.options.json === true) printJson({ changes, revision })
    else printLine(`${changes} changes written; the destination has everything up to revision ${revision}`)
  }
}
