/**
 * A store's watches. Each watch receives every change in its interval, in order, starting now or at a revision that has
 * not been compacted. Their behavior depends only on the applied operations and on when readers accept events, so the
 * simulator can run them.
 *
 * ```ts
 * const watches = new Watches(machine.store, () => setImmediate(work))
 * machine.observe(watches)
 * const work = (): void => {
 *   if (watches.work()) setImmediate(work)
 * }
 * watches.add({ key, rangeEnd, from: 0, puts: true, deletions: true }, reader)
 * ```
 *
 * @module
 */
import { HistoryScan } from './history-scan.ts'
import { IntervalIndex } from './interval-index.ts'
import { keyText } from '../mvcc/key-text.ts'
import type { KeyValue } from '../../wire/requests.ts'
import type { Store, StoreObserver } from '../store.ts'
import { WatchEvent } from './watch-event.ts'
import { Watch } from './watch.ts'
import type { WatchReader, WatchRequest, WatchState } from './watch.ts'

export type { WatchEvent } from './watch-event.ts'
export type { Watch, WatchReader, WatchRequest } from './watch.ts'

/** The limit on pending events, summed over all watches. Above it, watches read from the history instead. */
const pendingMax = 100_000
/** If a watch's pending events exceed this size and span several revisions, it rereads them in smaller batches. */
const pendingBytesMax = 1024 * 1024
/** How many readers receive events in one step. */
const readersPerStep = 1000

const noParts: readonly Uint8Array[] = []

/**
 * All watches of one member.
 *
 * The store reports each revision to `changed`, which queues its events for the `live` watches. `work` later delivers
 * them to the readers. A watch that starts in the past, or has too many events queued, is `behind`: `work` reads its
 * events from the store's history until it has caught up. A watch whose reader is not ready is `waiting`.
 */
export class Watches implements StoreObserver {
  private store: Store
  private readonly wake: () => void
  private readonly index = new IntervalIndex<Watch>()
  private readonly all = new Set<Watch>()
  /** The watches that are behind, in the order in which they are served. */
  private readonly behind = new Set<Watch>()
  /** The watches with pending events, which are "due" for delivery. */
  private readonly due = new Set<Watch>()
  /** How many of the due watches are behind. No further scan starts until their events are delivered. */
  private dueBehind = 0
  /** The scan that is in the middle of a large revision. */
  private scan: HistoryScan | undefined
  /** The newest revision seen. */
  private revision: number
  /** The size of all events since `due` was last empty, which is an upper bound for any one watch. */
  private dueBytes = 0
  /** The number of pending events, summed over all watches. */
  pendingEvents = 0
  /** The total number of events delivered. */
  eventsTotal = 0
  /** The number of watches in the `live` state. */
  liveCount = 0

  /** `wake` is called when there is work to do. It should schedule a call of `work`, not make one synchronously. */
  constructor(store: Store, wake: () => void) {
    this.store = store
    this.wake = wake
    this.revision = store.revision
  }

  get count(): number {
    return this.all.size
  }

  /** Adds a watch. Returns undefined if its interval is empty. */
  add(request: WatchRequest, reader: WatchReader): Watch | undefined {
    const watch = new Watch(request, request.from > 0 ? request.from : this.revision + 1, reader)
    const { start, end } = watch.interval
    if (end !== undefined && end <= start) return undefined

    this.all.add(watch)
    this.index.add(watch.interval, watch)
    // A new watch starts out live, and `move` corrects the count if it is behind.
    this.liveCount++
    if (watch.next <= this.revision) this.move(watch, 'behind')
    return watch
  }

  remove(watch: Watch): void {
    if (watch.state === 'over') return

    this.move(watch, 'over')
    this.all.delete(watch)
    this.index.remove(watch.interval, watch)
  }

  /** Whether the reader has received everything up to the newest revision, and the watch does not start later. */
  isCurrent(watch: Watch): boolean {
    return watch.state === 'live' && watch.pending.length === 0 && watch.next <= this.revision + 1
  }

  /** Call this when the watch's reader is ready again. */
  resume(watch: Watch): void {
    if (watch.state === 'waiting') this.move(watch, 'behind')
  }

  /** Changes a watch's state. Unless it becomes live, its undelivered events are discarded and read again later. */
  private move(watch: Watch, state: WatchState): void {
    if (watch.state === 'live') this.liveCount--
    else if (watch.state === 'behind') this.behind.delete(watch)
    this.scan?.watches.delete(watch)

    if (state !== 'live') {
      this.removeFromDue(watch)
      watch.rewind()
    }

    watch.state = state
    if (state === 'live') this.liveCount++
    if (state === 'behind') {
      this.behind.add(watch)
      this.wake()
    }
  }

  private removeFromDue(watch: Watch): void {
    if (!this.due.delete(watch)) return

    this.pendingEvents -= watch.pending.length
    if (watch.state === 'behind') this.dueBehind--
  }

  // Called by the store

  get ignoresChanges(): boolean {
    return this.liveCount === 0
  }

  changed(revision: number, changes: readonly KeyValue[]): void {
    this.revision = revision
    if (this.liveCount === 0) return

    for (const kv of changes) this.queueEvent(kv)

    // If too many events are queued, discard them. Their watches read them from the history instead.
    if (this.pendingEvents <= pendingMax) return
    for (const watch of this.due) if (watch.state === 'live') this.move(watch, 'behind')
  }

  /** Called instead of `changed` for a revision with very many changes. The watches read it from the history. */
  changedMuch(revision: number): void {
    const seen = this.revision
    this.revision = revision
    this.reread(seen)
  }

  /** Queues an event for each live watch that wants this change. */
  private queueEvent(kv: KeyValue): void {
    const isDeletion = kv.version === 0
    let event: WatchEvent | undefined
    this.index.find(keyText(kv.key), (watch) => {
      if (watch.state !== 'live' || kv.modRevision < watch.next) return
      const isWanted = isDeletion ? watch.deletions : watch.puts
      if (!isWanted) return

      event ??= new WatchEvent(kv, this.store)
      this.pendingEvents++
      watch.pending.push(event)

      // A watch with earlier pending events is already due.
      if (watch.pending.length > 1) return
      if (this.due.size === 0) this.wake()
      this.due.add(watch)
    })

    if (event !== undefined) this.dueBytes += kv.key.length + kv.value.length
  }

  /**
   * Called when a snapshot has replaced the store. The revisions in between were never reported to `changed`: they are
   * either in the new store's history or compacted.
   */
  restored(store: Store): void {
    const seen = this.revision
    for (const watch of this.scan?.watches ?? []) watch.rewind()
    this.endScan()

    this.store = store
    this.revision = store.revision
    this.reread(seen)
  }

  /**
   * Called when the store has skipped revisions after a recovery. Ends the watches as compacted, even those that were
   * up to date, because their readers may have seen changes that are lost.
   *
   * @internal
   */
  skipped(): void {
    this.restored(this.store)
  }

  /** Makes live watches catch up from the history. They have seen the changes up to revision `seen`. */
  private reread(seen: number): void {
    for (const watch of this.all) {
      if (watch.state !== 'live') continue
      if (watch.pending.length === 0) watch.next = Math.max(watch.next, seen + 1)
      if (watch.pending.length > 0 || watch.next <= this.revision) this.move(watch, 'behind')
    }
  }

  // Steps

  /** Delivers some pending events. Returns true if it should be called again, after yielding to other work. */
  work(): boolean {
    this.deliverEvents()

    const [first] = this.behind
    if (first !== undefined && this.dueBehind === 0 && this.scan === undefined) this.beginScan(first)
    if (this.scan !== undefined) this.readHistory(this.scan)

    return this.due.size > 0 || this.behind.size > 0 || this.scan !== undefined
  }

  /** Hands the pending events of up to `readersPerStep` watches to their readers. */
  private deliverEvents(): void {
    let left = readersPerStep
    for (const watch of this.due) {
      if (left-- === 0) return
      if (!watch.reader.isReady) {
        this.move(watch, 'waiting')
        continue
      }
      if (this.dueBytes > pendingBytesMax && watch.state === 'live' && isTooLong(watch.pending, this.store)) {
        this.move(watch, 'behind')
        continue
      }

      this.removeFromDue(watch)
      const { pending, packed } = watch
      watch.pending = []
      watch.packed = undefined
      this.eventsTotal += pending.length + (packed?.count ?? 0)

      // The reader now has every event up to this revision.
      const through = watch.state === 'live' ? this.revision : watch.next - 1
      watch.reader.take(pending, through, packed?.parts ?? noParts)
    }

    this.dueBytes = 0
  }

  /** Starts a scan at this watch's position, for all watches that are at or beyond it. */
  private beginScan(first: Watch): void {
    const from = first.next
    if (!first.reader.isReady) {
      this.move(first, 'waiting')
      return
    }

    const oldest = this.oldest(from)
    if (from < oldest) {
      this.remove(first)
      first.reader.compacted(oldest)
      return
    }

    const watches = new Set<Watch>()
    for (const watch of this.behind) {
      if (!watch.reader.isReady) this.move(watch, 'waiting')
      else if (watch.next >= from) watches.add(watch)
    }
    this.scan = new HistoryScan(this.store, from, this.revision, watches)
  }

  private endScan(): void {
    this.scan?.close()
    this.scan = undefined
  }

  /** Runs one step of the scan. When it ends, its watches move on, and those with events become due. */
  private readHistory(scan: HistoryScan): void {
    const through = scan.step(this.index)
    if (through === undefined) {
      // The scan is in the middle of a large revision.
      for (const watch of scan.watches) watch.pack()
      return
    }

    this.endScan()
    for (const watch of scan.watches) {
      const startsAfterScan = watch.next > through && through < this.revision
      if (startsAfterScan) continue
      if (!watch.reader.isReady) {
        this.move(watch, 'waiting')
        continue
      }

      // A watch that is still behind goes to the back of the queue.
      watch.next = Math.max(watch.next, through + 1)
      this.behind.delete(watch)
      if (through === this.revision) {
        watch.state = 'live'
        this.liveCount++
      } else {
        this.behind.add(watch)
      }

      if (watch.pending.length === 0) continue
      this.due.add(watch)
      this.pendingEvents += watch.pending.length
      if (watch.state === 'behind') this.dueBehind++
    }
  }

  /**
   * The oldest revision that can be watched from, for a watch at `from`. This is the compacted revision, unless its
   * deletions may be missing here: the watch would then get only a part of it.
   */
  private oldest(from: number): number {
    const { compacted, hasCompactedRevision } = this.store
    const mayLackDeletions = from === compacted && compacted > 1 && !hasCompactedRevision
    return mayLackDeletions ? compacted + 1 : compacted
  }
}

/**
 * Whether the events are so large that they should be discarded and reread in smaller batches. Never true if they are
 * all of one revision, which cannot be split, or if they begin at a compacted revision, which cannot be reread.
 */
function isTooLong(events: readonly WatchEvent[], { compacted }: Store): boolean {
  const first = events[0]?.kv.modRevision ?? 0
  if (first <= compacted || first === events.at(-1)?.kv.modRevision) return false

  let bytes = 0
  for (const { kv } of events) bytes += kv.key.length + kv.value.length
  return bytes > pendingBytesMax
}
