import type { IntervalIndex } from './interval-index.ts'
import { keyText } from '../mvcc/key-text.ts'
import type { LogReader } from '../mvcc/revisions.ts'
import type { Store } from '../store.ts'
import { WatchEvent } from './watch-event.ts'
import type { Watch } from './watch.ts'

// A scan is kept short by four limits. Once it has reached one of them, it stops at the end of the current revision.

/** The number of changes read from the log. */
const changesPerScan = 2048
/** The number of events, summed over all watches. */
const eventsPerScan = 50_000
/** The number of revisions that had events. This limits what one watch receives at once. */
const revisionsPerScan = 1000
/** The bytes of keys and values in those events, for the same purpose. */
const bytesPerScan = 1024 * 1024

/**
 * Collects past events from the store's history (the revision log), for watches that are behind. It adds them to each
 * watch's `pending` list, and `Watches` delivers them when the scan has finished.
 *
 * A scan reads only complete revisions, from `from` up to at most `through`. Most scans take one step, but a revision
 * that deletes a million keys takes many. The log frees no old changes until the scan is closed.
 */
export class HistoryScan {
  /**
   * The watches that get events from this scan. None may be added later, because it would miss the first events. If a
   * watch discards its pending events, the caller must remove it from this set.
   */
  readonly watches: Set<Watch>
  private readonly store: Store
  private readonly reader: LogReader
  private readonly through: number
  /** The revision that was read last. */
  private revision: number
  private readonly totals = { changes: 0, events: 0, revisions: 0, bytes: 0 }

  constructor(store: Store, from: number, through: number, watches: Set<Watch>) {
    this.store = store
    // This reads the changes after revision `from - 1`.
    this.reader = store.log.read(through, from - 1)
    this.through = through
    this.revision = from
    this.watches = watches
  }

  /**
   * Reads further changes. If the scan has finished, returns the revision up to which it is complete. Returns undefined
   * if it stopped in the middle of a revision, and must be called again. `index` finds the watches for a key.
   */
  step(index: IntervalIndex<Watch>): number | undefined {
    // The scan's limits apply only between revisions, but one revision can be of any size. So a step has limits of its
    // own. They are twice those of a scan, so that one step usually gets to the end of the scan's last revision.
    const eventsMax = this.totals.events + 2 * eventsPerScan
    for (let left = 2 * changesPerScan; left > 0 && this.totals.events < eventsMax; left--) {
      if (!this.reader.next()) return this.through

      const revision = this.reader.page.modRevision(this.reader.place)
      const startsRevision = revision !== this.revision
      if (startsRevision && this.hasReachedLimit) return revision - 1

      this.collectChange(index, revision)
      this.revision = revision
    }
    return undefined
  }

  close(): void {
    this.reader.close()
  }

  private get hasReachedLimit(): boolean {
    const { changes, events, revisions, bytes } = this.totals
    return (
      changes >= changesPerScan || events >= eventsPerScan || revisions >= revisionsPerScan || bytes >= bytesPerScan
    )
  }

  /** Adds the reader's current change to the pending events of the watches that want it. */
  private collectChange(index: IntervalIndex<Watch>, revision: number): void {
    // The change is at the position `place` in the log, and `page` is the part of the log that has it.
    const { page, place } = this.reader
    const { totals } = this
    // A key's version counts the puts since its creation, and is 0 for a deletion.
    const isDeletion = page.version(place) === 0

    // All watches share one event, which is created when the first of them wants it.
    let event: WatchEvent | undefined
    index.find(keyText(page.keyView(place)), (watch) => {
      // The index has all watches of the store, so skip those that are not in this scan. Also skip a watch that does
      // not need this change: `next` is the first revision that it still needs.
      if (watch.state !== 'behind' || watch.next > revision || !this.watches.has(watch)) return
      const isWanted = isDeletion ? watch.deletions : watch.puts
      if (!isWanted) return

      const withValue = true
      event ??= new WatchEvent(page.keyValue(place, withValue), this.store)
      watch.pending.push(event)
      totals.events++
    })

    totals.changes++
    // A change that no watch wanted counts toward no other limit.
    if (event === undefined) return
    totals.bytes += event.kv.key.length + event.kv.value.length
    // `this.revision` is still that of the previous change, so this counts a revision at its first change.
    if (revision !== this.revision) totals.revisions++
  }
}
