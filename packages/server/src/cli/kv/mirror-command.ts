import { Code } from 'synod/internal/grpc'
import { rangeOf } from 'synod/internal/store'
import { writeRange, readRangeResponse } from 'synod/internal/wire'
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
import { MirrorWriter, type MirrorPrefixes } from './mirror-writer.ts'

export interface MirrorOptions extends DestinationOptions {
  /** Only the keys with this prefix are mirrored. */
  readonly prefix?: string
  /** Skips the initial copy, and mirrors the changes from this revision on. It resumes an interrupted mirror. */
  readonly rev?: number
  /** Replaces `prefix` in the destination's keys. `--no-dest-prefix` makes it false, which just removes `prefix`. */
  readonly destPrefix?: string | false
}

const progressIntervalMs = 30_000

/** `synod make-mirror`: copies the keys of a cluster to another one, and then each change, until it is stopped. */
export async function makeMirror(destination: string, options: MirrorOptions): Promise<number> {
  const optionsForDestination = await destinationOptions(destination, options)

  // The first Ctrl-C lets the mirror finish its current writes. A second one exits at once.
  const stopping = new AbortController()
  const stop = (): void => stopping.abort()
  const removeSignalHandlers = onStopSignals(stop, () => process.exit(exitCodes.interrupted))
  try {
    return await withClient(options, async (from) =>
      withClient(optionsForDestination, async (to) => new Mirror(from, to, options, stopping.signal).run()),
    )
  } finally {
    removeSignalHandlers()
  }
}

/** Returns a cluster's ID and current revision, from the header of a linearizable read. Any key will do for that. */
async function readHeader(client: Client): Promise<ResponseHeader> {
  const request = rangeOf(Uint8Array.of(0))
  const { header } = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse)
  return header
}

/** Copies the source's keys at one revision, and then follows the source's changes from there with a watch. */
class Mirror {
  private readonly source: Client
  private readonly destination: Client
  private readonly options: MirrorOptions
  private readonly stop: AbortSignal
  private readonly prefixes: MirrorPrefixes
  private readonly writer: MirrorWriter
  /** The destination has everything up to this revision of the source. 0 until the initial copy is done. */
  private mirroredRevision = 0

  constructor(source: Client, destination: Client, options: MirrorOptions, stop: AbortSignal) {
    const { prefix = '', destPrefix = prefix } = options
    this.source = source
    this.destination = destination
    this.options = options
    this.stop = stop
    this.prefixes = { source: Buffer.from(prefix), destination: Buffer.from(destPrefix === false ? '' : destPrefix) }
    this.writer = new MirrorWriter(destination, this.prefixes)
  }

  async run(): Promise<number> {
    await this.refuseMirrorIntoItself()

    if (this.options.rev === undefined) await this.copyCurrentKeys()
    else this.mirroredRevision = this.options.rev - 1
    if (this.stop.aborted) {
      if (this.mirroredRevision === 0)
        printWarning('the initial copy was interrupted, and may be incomplete: start again, with an empty destination')
      return exitCodes.interrupted
    }

    const progressTimer = setInterval(() => void this.printProgressAndCheckQuorum(), progressIntervalMs)
    try {
      await this.copyChangesUntilStopped()
    } catch (error) {
      throw withAdviceOnRestart(error, this.mirroredRevision + 1)
    } finally {
      clearInterval(progressTimer)
    }

    await this.printProgressAndCheckQuorum()
    return exitCodes.ok
  }

  /**
   * Throws if the copies would land in the source cluster under the mirrored prefix. The mirror would then see its own
   * writes as changes, and copy them again forever.
   */
  private async refuseMirrorIntoItself(): Promise<void> {
    const startOfCopiedKeys = this.prefixes.destination.subarray(0, this.prefixes.source.length)
    const areCopiesUnderSourcePrefix = Buffer.compare(startOfCopiedKeys, this.prefixes.source) === 0
    if (!areCopiesUnderSourcePrefix) return

    // Equal cluster IDs are no proof, because two clusters with the same initial settings get the same ID. So also read
    // the destination's revision between two readings of the source's. In a single cluster, it lies between those two.
    const before = await readHeader(this.source)
    const between = await readHeader(this.destination).catch((error: unknown) => {
      throw atDestination(error)
    })
    const after = await readHeader(this.source)

    const areRevisionsInOrder = before.revision <= between.revision && between.revision <= after.revision
    if (between.clusterId === before.clusterId && areRevisionsInOrder)
      throw new UsageError('the destination is the same cluster: give a --prefix, and a --dest-prefix outside of it')
  }

  /** The initial copy. It reads the keys in pages, which are all at one revision. */
  private async copyCurrentKeys(): Promise<void> {
    let revision = 0
    for await (const page of keyPages(this.source, this.prefixes.source)) {
      revision = page.revision
      await this.writer.writeKeys(page.kvs)
      if (this.stop.aborted) return
    }
    this.mirroredRevision = revision
    this.printProgress()
  }

  /**
   * Watches the source. The events of one revision are written together, so that a transaction of the source stays
   * atomic, unless it is too large for one transaction of the destination.
   */
  private async copyChangesUntilStopped(): Promise<void> {
    const prefix = this.prefixes.source
    const watched = {
      // The API has no empty key, so the lowest possible key is a single zero byte.
      key: prefix.length === 0 ? Uint8Array.of(0) : prefix,
      rangeEnd: prefixEnd(prefix),
      startRevision: this.mirroredRevision + 1,
      prevKv: false,
    }

    // `follow` yields the watch's events in batches, and moves to another member of the source if necessary.
    for await (const changes of follow(this.source, watched, parseTime(this.options.commandTimeout), this.stop)) {
      let eventsOfRevision: WatchedEvent[] = []
      for (const [i, event] of changes.events.entries()) {
        eventsOfRevision.push(event)

        const { modRevision } = event.kv
        const isLastOfRevision = changes.events[i + 1]?.kv.modRevision !== modRevision
        if (isLastOfRevision) {
          await this.writer.writeEvents(eventsOfRevision)
          eventsOfRevision = []
          this.mirroredRevision = modRevision
        }
      }

      // The watch may have advanced past its last event, over revisions that changed only keys outside the prefix.
      this.mirroredRevision = changes.revision
    }
  }

  /**
   * A source member without a quorum sends no changes, so to the watch it looks just like an idle cluster. But the
   * destination may then be behind, and the operator must not switch clients over to it. A linearizable read tells the
   * two cases apart, because it fails without a quorum.
   */
  private async printProgressAndCheckQuorum(): Promise<void> {
    this.printProgress()
    // Restart the command's timeout, which may have run out by now.
    this.source.startClock()
    try {
      await readHeader(this.source)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error

      // Only `unavailable` indicates a missing quorum. Other refusals are harmless here: they concern the key that was
      // read, or a client that is closing.
      if (error.code === Code.unavailable)
        printWarning(`the destination may be stale, because no source endpoint can reach a quorum:\n${error.message}`)
    }
  }

  private printProgress(): void {
    const changes = this.writer.changesWritten
    const revision = this.mirroredRevision
    if (this.options.json === true) printJson({ changes, revision })
    else printLine(`${changes} changes written; the destination has everything up to revision ${revision}`)
  }
}

/** Adds to the error that has ended the mirror how to go on. `nextRevision` is the first one that was not mirrored. */
function withAdviceOnRestart(error: unknown, nextRevision: number): unknown {
  if (error instanceof ClusterReplaced)
    return new CommandError(`at the source, ${error.message}. Start again without --rev, with an empty destination`)

  if (error instanceof Compacted) {
    return new CommandError(
      `revision ${nextRevision} was compacted, so changes are lost: start again without --rev, with an empty destination`,
    )
  }

  if (error instanceof Rejected || error instanceof Unknown) error.message += `\nTo continue: --rev ${nextRevision}`
  return error
}
