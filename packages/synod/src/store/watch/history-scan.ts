import type { IntervalIndex } from './interval-index.ts'
import { keyText } from '../mvcc/key-text.ts'
import type { LogReader } from '../mvcc/revisions.ts'
import type { Store } from '../store.ts'
import { WatchEvent } from './watch-event.ts'
import type { Watch } from './watch.ts'

// A scan stops at the end of the revision in which it reaches one of these four limits.

/** The number of changes read from the log. */
const changesPerStep = 2048
/** The number of events for all watches together. */
const eventsPerScan = 50_000
/** The number of revisions, and the bytes of keys and values, that one watch may receive. */
const revisionsPerScan = 1000
const bytesPerScan = 1024 * 1024

/**
 * Collects past events from the revision log, for watches that are behind. `Watches` runs one scan at a time, and
 * delivers the events that it has added to each watch's `pending` list.
 *
 * A scan reads complete revisions, from `from` up to at most `through`. Most scans take one step, but a revision that
 * deletes a million keys takes many. Nothing is reclaimed until the scan is closed.
 */
export class HistoryScan {
  /** The watches that have been in the scan since its first step. A watch that is rewound must be removed. */
  readonly watches: Set<Watch>
  private readonly store: Store
  private readonly reader: LogReader
  private readonly through: number
  /** The revision that was read last. */
  private revision: number
  private readonly totals = { changes: 0, events: 0, revisions: 0, bytes: 0 }

  constructor(store: Store, from: number, through: number, watches: Set<Watch>) {
    this.store = store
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
    // A step may read twice a scan's limits, which usually lets it finish the revision in which it reaches them.
    const eventsMax = this.totals.events + 2 * eventsPerScan
    for (let left = 2 * changesPerStep; left > 0 && this.totals.events < eventsMax; left--) {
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
      changes >= changesPerStep || events >= eventsPerScan || revisions >= revisionsPerScan || bytes >= bytesPerScan
    )
  }

  /** Adds the reader's current change to the pending events of the watches that want it. */
  private collectChange(index: IntervalIndex<Watch>, revision: number): void {
    const { page, place } = this.reader
    const { totals } = this
    const isDeletion = page.version(place) === 0

    let event: WatchEvent | undefined
    index.find(keyText(page.keyView(place)), (watch) => {
      // The index has all watches. Skip those that are not in this scan, or whose next revision is a later one.
      if (watch.state !== 'behind' || watch.next > revision || !this.watches.has(watch)) return
      const isWanted = isDeletion ? watch.deletions : watch.puts
      if (!isWanted) return

      event ??= new WatchEvent(page.keyValue(place, true), this.store)
      watch.pending.push(event)
      totals.events++
    })

    totals.changes++
    // No watch wanted the change, so it counts toward no other limit.
    if (event === undefined) return
    totals.bytes += event.kv.key.length + event.kv.value.length
    if (revision !== this.revision) totals.revisions++
  }
}
