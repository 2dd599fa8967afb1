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
/** A live watch with more pending bytes than this discards its events, and reads them again in smaller batches. */
const pendingBytesMax = 1024 * 1024
/** How many readers receive events in one step. */
const readersPerStep = 1000

const noParts: readonly Uint8Array[] = []

/**
 * All watches of one member.
 *
 * A watch's events collect in its `pending` list, and `work` later delivers them to the watch's reader. Where the
 * events come from depends on the watch's state:
 *
 * - `live`: the store reports each new revision to `changed`, which adds the events that the watch wants.
 * - `behind`: the watch starts in the past, or has had to discard events. `work` runs _scans_ of the store's history,
 *   each of which collects the events of a few revisions, until the watch has caught up and becomes live.
 * - `waiting`: the reader is not ready, so the watch holds no events. After `resume`, the watch is behind.
 * - `over`: the watch has been removed.
 *
 * `watch.next` is the revision at which a scan for the watch would start. It is not advanced while the watch is live,
 * but is brought up to date when the watch stops being live. For example, in a store at revision 50:
 *
 *     what happens                          state     next   pending
 *     a watch is added, from revision 10    behind    10
 *     a scan reads up to revision 50        live      51     10 to 50
 *     `work` delivers the events            live      51
 *     51 is applied, and then delivered     live      51
 *     52 and 53 are applied                 live      51     52, 53
 *     `work` finds the reader not ready     waiting   52
 *     `resume` is called                    behind    52
 */
export class Watches implements StoreObserver {
  private store: Store
  private readonly wake: () => void
  /** Finds the watches whose interval of keys contains a given key. */
  private readonly index = new IntervalIndex<Watch>()
  private readonly all = new Set<Watch>()
  /** The watches that are behind, in the order in which they are served. */
  private readonly behind = new Set<Watch>()
  /** The watches whose pending events are ready for delivery. A scan's watches become due only when the scan ends. */
  private readonly due = new Set<Watch>()
  /** How many of the due watches are behind. No further scan starts until their events are delivered. */
  private dueBehind = 0
  /** The scan in progress. It outlasts a call of `work` only if it is in the middle of a large revision. */
  private scan: HistoryScan | undefined
  /** The newest revision seen. */
  private revision: number
  /**
   * The total size of the events that `changed` has queued since `due` was last empty. While this total is below
   * `pendingBytesMax`, there is no need to add up the events of each single watch.
   */
  private dueBytes = 0
  /** The number of pending events, summed over the due watches. */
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
    // A new watch is constructed as live. If it starts in the past, `setState` takes it out of this count again.
    this.liveCount++
    if (watch.next <= this.revision) this.setState(watch, 'behind')
    return watch
  }

  remove(watch: Watch): void {
    if (watch.state === 'over') return

    this.setState(watch, 'over')
    this.all.delete(watch)
    this.index.remove(watch.interval, watch)
  }

  /** Whether the reader has received everything up to the newest revision, and the watch does not start later. */
  isCurrent(watch: Watch): boolean {
    return watch.state === 'live' && watch.pending.length === 0 && watch.next <= this.revision + 1
  }

  /** Call this when the watch's reader is ready again. */
  resume(watch: Watch): void {
    if (watch.state === 'waiting') this.setState(watch, 'behind')
  }

  /** Changes a watch's state. Unless it becomes live, its undelivered events are discarded and read again later. */
  private setState(watch: Watch, state: WatchState): void {
    if (watch.state === 'live') this.liveCount--
    else if (watch.state === 'behind') this.behind.delete(watch)
    // A watch that changes its state is no longer part of the scan in progress.
    this.scan?.watches.delete(watch)

    if (state !== 'live') {
      this.removeFromDue(watch)
      // This discards the pending events, and sets `watch.next` to the revision of the first of them.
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

  // The store calls the following methods, as part of `StoreObserver`.

  /** Without live watches, the store need not build the list of changes for `changed`. */
  get ignoresChanges(): boolean {
    return this.liveCount === 0
  }

  changed(revision: number, changes: readonly KeyValue[]): void {
    this.revision = revision
    if (this.liveCount === 0) return

    for (const kv of changes) this.queueEvent(kv)

    // If too many events are queued, discard them. Their watches read them from the history instead.
    if (this.pendingEvents <= pendingMax) return
    for (const watch of this.due) if (watch.state === 'live') this.setState(watch, 'behind')
  }

  /** Called instead of `changed` for a revision with very many changes. The watches read it from the history. */
  changedMuch(revision: number): void {
    const lastReported = this.revision
    this.revision = revision
    this.catchUpLiveWatches(lastReported)
  }

  /** Queues an event for each live watch that wants this change. */
  private queueEvent(kv: KeyValue): void {
    const isDeletion = kv.version === 0
    // All watches share one event, which is created when the first of them wants it.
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
    const lastReported = this.revision

    // The scan in progress reads the old store, so abandon it, and discard what it has collected.
    for (const watch of this.scan?.watches ?? []) watch.rewind()
    this.endScan()

    this.store = store
    this.revision = store.revision
    this.catchUpLiveWatches(lastReported)
  }

  /**
   * Called when the store's revision has jumped ahead, after a recovery in which changes may have been lost. The
   * skipped revisions count as compacted, so the watches end as if a snapshot had passed them by. That includes watches
   * that were up to date, because their readers may have seen the lost changes.
   *
   * @internal
   */
  skipped(): void {
    this.restored(this.store)
  }

  /** Makes the live watches read from the history the revisions after `lastReported`, which `changed` has not seen. */
  private catchUpLiveWatches(lastReported: number): void {
    for (const watch of this.all) {
      if (watch.state !== 'live') continue

      // `next` is out of date on a live watch. If no events are pending, the reader has had everything up to
      // `lastReported`. Otherwise `setState` discards the pending events, and sets `next` to the first of them.
      if (watch.pending.length === 0) watch.next = Math.max(watch.next, lastReported + 1)

      const lacksRevisions = watch.pending.length > 0 || watch.next <= this.revision
      if (lacksRevisions) this.setState(watch, 'behind')
    }
  }

  // Delivering events, and catching up

  /** Delivers some pending events. Returns true if it should be called again, after yielding to other work. */
  work(): boolean {
    this.deliverEvents()

    // A new scan waits until the events of the last one are delivered, so that undelivered events cannot pile up.
    const [first] = this.behind
    if (first !== undefined && this.dueBehind === 0 && this.scan === undefined) this.beginScan(first)
    if (this.scan !== undefined) this.readHistory(this.scan)

    return this.due.size > 0 || this.behind.size > 0 || this.scan !== undefined
  }

  /** Hands the pending events of up to `readersPerStep` watches to their readers. */
  private deliverEvents(): void {
    let readersLeft = readersPerStep
    for (const watch of this.due) {
      if (readersLeft === 0) return
      readersLeft--

      if (!watch.reader.isReady) this.setState(watch, 'waiting')
      else if (this.hasTooManyBytes(watch)) this.setState(watch, 'behind')
      else this.deliverTo(watch)
    }

    // No watch is due any more.
    this.dueBytes = 0
  }

  /** Only a live watch is checked. `dueBytes` comes first, because it is cheaper than adding up the watch's events. */
  private hasTooManyBytes(watch: Watch): boolean {
    return this.dueBytes > pendingBytesMax && watch.state === 'live' && isTooLong(watch.pending, this.store)
  }

  private deliverTo(watch: Watch): void {
    this.removeFromDue(watch)

    // A very large revision has too many events to keep as objects. So while a scan reads it, `watch.pack` has the
    // reader encode them. They wait in `packed` as byte arrays (`parts`), and precede the events in `pending`.
    const { pending, packed } = watch
    watch.pending = []
    watch.packed = undefined
    this.eventsTotal += pending.length + (packed?.count ?? 0)

    // The reader now has every event up to this revision.
    const through = watch.state === 'live' ? this.revision : watch.next - 1
    watch.reader.take(pending, through, packed?.parts ?? noParts)
  }

  /**
   * Starts a scan at the revision that `first` needs next. The other watches that are behind share the scan, unless
   * they need earlier revisions. No scan starts if `first` has to wait, or must end because its revision is compacted.
   */
  private beginScan(first: Watch): void {
    const from = first.next
    if (!first.reader.isReady) {
      this.setState(first, 'waiting')
      return
    }

    const oldest = this.oldestWatchable(from)
    if (from < oldest) {
      this.remove(first)
      first.reader.compacted(oldest)
      return
    }

    const watches = new Set<Watch>()
    for (const watch of this.behind) {
      if (!watch.reader.isReady) this.setState(watch, 'waiting')
      else if (watch.next >= from) watches.add(watch)
    }
    this.scan = new HistoryScan(this.store, from, this.revision, watches)
  }

  private endScan(): void {
    this.scan?.close()
    this.scan = undefined
  }

  /** Runs one step of the scan. If that finishes the scan, its watches move on. */
  private readHistory(scan: HistoryScan): void {
    // The last revision whose events the scan has collected, once the scan is finished.
    const through = scan.step(this.index)
    if (through === undefined) {
      // The scan is in the middle of a large revision. Encode the events so far, so that they take less memory.
      for (const watch of scan.watches) watch.pack()
      return
    }

    this.endScan()
    for (const watch of scan.watches) {
      // A scan may stop early, before the first revision that this watch needs. The watch then keeps its place in
      // `behind`, and waits for a later scan.
      const hasStoppedEarly = through < this.revision
      const startsAfterScan = watch.next > through && hasStoppedEarly
      if (startsAfterScan) continue

      if (watch.reader.isReady) this.advance(watch, through)
      else this.setState(watch, 'waiting')
    }
  }

  /** Called for a watch for which a scan has collected all events up to revision `through`. */
  private advance(watch: Watch, through: number): void {
    watch.next = Math.max(watch.next, through + 1)

    if (through === this.revision) {
      this.setState(watch, 'live')
    } else {
      // The watch is still behind. Move it to the back of the queue, so that the others get their turn.
      this.behind.delete(watch)
      this.behind.add(watch)
    }

    // The events that the scan has collected may now be delivered.
    if (watch.pending.length === 0) return
    this.due.add(watch)
    this.pendingEvents += watch.pending.length
    if (watch.state === 'behind') this.dueBehind++
  }

  /**
   * The oldest revision that a watch can start at, for a watch that asks to start at `from`.
   *
   * This is normally the compacted revision. But the store may lack that revision's deletions, because it has freed
   * them when it was full, or has loaded a snapshot without them. `hasCompactedRevision` is then false. A watch must
   * not get only a part of a revision, so one that asks for exactly that revision is told the next one. Revision 1 is
   * the empty store, which has no deletions.
   */
  private oldestWatchable(from: number): number {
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
