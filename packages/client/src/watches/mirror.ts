import { Code } from 'synod/internal/grpc'
import type { Entry } from '../entry.ts'
import { isCompactedRead, isFutureRead } from '../cluster/member-errors.ts'
import { Rejected } from '../errors.ts'
import { bytesOf } from '../keys.ts'
import type { Bytes } from '../keys.ts'
import { isTemporary, pause, tryOnceUnlessStopped } from '../cluster/retry.ts'
import type { Timeline } from '../cluster/timeline.ts'
import type { Found, Written } from '../transaction.ts'
import type { Change, Changes } from './changes.ts'
import { copyOf, difference, mapKeyOf, withOwnBytes, type Copy } from './range-copy.ts'

/**
 * After the cluster has been recovered, a mirror waits this long before it reads the range again. Clients that keep a
 * key alive with `Client.register` need the time to write that key again. The mirror would otherwise report it deleted.
 */
const recoveryGraceMs = 1500

/** In a read, the revision 0 stands for the cluster's current revision. */
const currentRevision = 0

/** The calls with which a mirror reads its keys. */
export interface MirrorSource {
  /**
   * The current timeline, which is one unbroken history of revisions. It ends if the cluster is recovered or replaced.
   */
  timeline(): Timeline
  /** Reads the range in pages, at this revision. Revision 0 is the current one. */
  pages(revision: number, signal: AbortSignal): AsyncIterable<Found & Written>
  /**
   * Yields the changes from the revision `from` on. It waits through outages, and ends if the keys must be read again.
   */
  watch(from: number, timeline: Timeline, signal: AbortSignal): AsyncIterable<Changes>
}

/** A copy, with the timeline (the cluster's unbroken history) that its revision belongs to. */
interface Loaded extends Copy {
  readonly timeline: Timeline
}

/**
 * A copy of a range of keys in memory, which a watch keeps up to date. Create one with `Client.mirror`.
 *
 * The copy always equals the range at one revision, but it lags behind the cluster: it may not yet show this client's
 * own write, and during an outage it keeps its last state. It reads the range again after a compaction or a lost
 * connection, so it also follows a cluster that was recovered or replaced. `await using` closes it automatically.
 */
export class Mirror implements AsyncDisposable {
  private readonly source: MirrorSource
  private readonly onChange: ((changes: Changes) => void) | undefined
  private readonly ended = new AbortController()
  private copy: Copy = { entries: new Map(), revision: 0 }
  /** The cached result of `list`. */
  private sorted: readonly Entry[] | undefined

  /** @internal Use `Client.mirror`. */
  constructor(source: MirrorSource, onChange: ((changes: Changes) => void) | undefined) {
    this.source = source
    this.onChange = onChange
  }

  /** The revision at which the range was in the state that the mirror shows. It can go back after a recovery. */
  get revision(): number {
    return this.copy.revision
  }

  /**
   * A signal that is aborted when the mirror stops for good: it or its client was closed, `onChange` threw, or the
   * cluster refused it, for example because a permission was revoked. `get` and `list` then throw the signal's reason.
   * An outage does not abort it.
   */
  get signal(): AbortSignal {
    return this.ended.signal
  }

  /** Returns the entry with this full key, or undefined if the mirrored range does not contain it. */
  get(key: Bytes): Entry | undefined {
    this.signal.throwIfAborted()
    return this.copy.entries.get(mapKeyOf(bytesOf(key)))
  }

  /** Returns all entries, sorted by key. Later changes do not modify the array. */
  list(): readonly Entry[] {
    this.signal.throwIfAborted()
    this.sorted ??= [...this.copy.entries.values()].toSorted((a, b) => Buffer.compare(a.keyBytes, b.keyBytes))
    return this.sorted
  }

  /** Stops the mirror. Until then, it keeps the process alive. */
  close(): void {
    this.ended.abort(new Rejected('the mirror is closed', Code.cancelled))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** @internal Reads the range for the first time. With `retry`, it waits through an outage instead of failing. */
  async start(retry: boolean, stop: AbortSignal): Promise<void> {
    const copy = await this.load(currentRevision, retry, stop)
    if (copy === undefined) throw stop.reason

    this.copy = copy
    this.keepUpToDate(copy.timeline).catch((error: unknown) => this.ended.abort(error))
  }

  /**
   * Applies the changes from a watch, and reads the range again whenever that watch ends, until the mirror is closed.
   */
  private async keepUpToDate(first: Timeline): Promise<void> {
    const { signal } = this
    let timeline: Timeline | undefined = first
    while (timeline !== undefined) {
      // The latest revision at which the copy is known to be correct. It can be ahead of `this.revision`, because the
      // watch also reports its progress with empty batches, which are not applied.
      let correctAt = this.revision
      for await (const batch of this.source.watch(correctAt + 1, timeline, signal)) {
        correctAt = Math.max(correctAt, batch.revision)
        if (batch.changes.length > 0) this.apply(batch)
      }

      // `timeline.end` is set if the cluster has been recovered or replaced. The old revisions then mean nothing.
      if (timeline.end === undefined) {
        timeline = await this.resynchronize(correctAt)
      } else {
        await pause(signal, recoveryGraceMs)
        timeline = await this.resynchronize(currentRevision)
      }
    }
  }

  /**
   * Reads the range again after the watch has ended, and brings the copy in line with it. Returns the timeline to watch
   * next, or undefined if the mirror is closed first.
   *
   * If the copy was correct at revision 100, the mirror first reads the range as of 100. There are three cases:
   *
   * - The result equals the copy. The next watch continues from 101, and `onChange` misses no change.
   * - The cluster no longer has revision 100. `load` reads the range as it is now instead, and `onChange` gets the net
   *   difference as one batch.
   * - The result differs from the copy, so revision 100 now belongs to another history. The mirror reads the range
   *   again as it is now, and `onChange` gets the net difference.
   */
  private async resynchronize(revision: number): Promise<Timeline | undefined> {
    const retry = true
    const loaded = await this.load(revision, retry, this.signal)
    if (loaded === undefined) return undefined

    const batch = difference(this.copy, loaded)
    const wasHistoryReplaced = loaded.revision === revision && batch.changes.length > 0
    if (wasHistoryReplaced) return this.resynchronize(currentRevision)
    this.apply(batch)
    return loaded.timeline
  }

  /**
   * Reads the range at the revision `wanted`. If the cluster no longer has that revision, reads at the current one.
   * With `retry`, temporary failures are retried. Returns undefined if `stop` is aborted first.
   */
  private async load(wanted: number, retry: boolean, stop: AbortSignal): Promise<Loaded | undefined> {
    let revision = wanted
    while (!stop.aborted) {
      const timeline = this.source.timeline()
      try {
        const copy = await tryOnceUnlessStopped(stop, async () => copyOf(this.source.pages(revision, stop)))
        return copy && { ...copy, timeline }
      } catch (error) {
        // The revision was compacted, or belongs to a history that the cluster no longer has.
        const isRevisionGone = isCompactedRead(error) || isFutureRead(error) || timeline.end !== undefined
        if (isRevisionGone) revision = currentRevision
        else if (!retry || !isTemporary(error)) throw error
      }
      await pause(stop)
    }
    return undefined
  }

  /** @internal Applies changes to the copy, and reports them to `onChange` with the previous entries. */
  apply({ revision, changes }: Changes): void {
    if (this.signal.aborted) return

    const { entries } = this.copy
    const applied = changes.map((change): Change => {
      const { type, ...entry } = change
      const id = mapKeyOf(entry.keyBytes)
      const previous = entries.get(id)
      if (type === 'put') entries.set(id, withOwnBytes(entry))
      else entries.delete(id)
      return previous === undefined ? change : { ...change, previous }
    })

    this.copy.revision = revision
    if (applied.length === 0) return
    this.sorted = undefined
    this.onChange?.({ revision, changes: applied })
  }
}
