import { present, type Index } from '../../core/index.ts'
import type { LibraryInUse } from '../upgrade/libraries.ts'
import { keyOf, latestKeyOf, type Listed, type Position, type SegmentName, type SnapshotName } from './layout.ts'
import { encodeGap, encodeLatest, encodeSegment } from './objects.ts'
import type { ArchiveParts } from './parts.ts'
import { rangesOf } from './ranges.ts'
import { collect, listObjects } from './reading.ts'
import type { RecentEntries, RecentEntry } from './recent-entries.ts'
import { areSameLibraries, currentLibraries } from './snapshot-libraries.ts'
import type { ArchiveStore } from './stores/store.ts'

/** A restore makes a request for each segment, so this many call for a snapshot, however small they are. */
const segmentsMax = 20_000
/** A damaged segment spoils the log up to the next snapshot, so a write this long after the last one calls for another. */
const snapshotAgeMsMax = 86_400_000
/** Another cluster's upload may land behind the head, so a round looks for one among this many of the last segments. */
export const watchedSegments = 5

/** The end of a lineage, as a listing shows it. */
export interface Survey {
  /** The highest position of any object. Undefined if there is none. */
  readonly head: Position | undefined
  /** The highest position that can be restored. */
  readonly restorable: Position | undefined
  readonly oldestSnapshot: Listed<SnapshotName> | undefined
  readonly newestSnapshot: Listed<SnapshotName> | undefined
  /** The segments that end after that snapshot. */
  readonly segments: readonly Listed<SegmentName>[]
}

/** Lists the snapshots, and only the log since the newest one. */
export async function survey(store: ArchiveStore, lineage: string, signal: AbortSignal | undefined): Promise<Survey> {
  const snapshots = await collect(listObjects(store, lineage, 'snapshot', { signal }))
  const [oldestSnapshot] = snapshots
  const newestSnapshot = snapshots.at(-1)

  const from = newestSnapshot === undefined ? 0 : newestSnapshot.index + 1
  const segments = await collect(listObjects(store, lineage, 'segment', { from, signal }))

  const [range] = rangesOf({ snapshots: newestSnapshot === undefined ? [] : [newestSnapshot], segments })
  return { head: segments.at(-1) ?? newestSnapshot, restorable: range?.to, oldestSnapshot, newestSnapshot, segments }
}

/** An index that this member has applied, and what is known of its time. Both times are checked by a majority. */
export interface Cut {
  readonly index: Index
  /** Nothing after the index was committed before this time. It is 0 if that is unknown. */
  readonly completeAt: number
  /** No entry up to the index can be later than this time. It is Infinity if that is unknown. */
  readonly now: number
}

/** Appends to one lineage, during one term of one leader. It remembers what the lineage has, and lists only its end. */
export class LineageWriter {
  readonly lineage: string
  /** Where the log in the store ends. Undefined while the lineage is empty. */
  head: Position | undefined
  /** Whether a snapshot and an unbroken log lead to `head`. */
  isRestorable: boolean
  private readonly parts: ArchiveParts
  private readonly entries: RecentEntries
  private oldestSnapshot: Index | undefined
  private newestSnapshot: Listed<SnapshotName> | undefined
  /** The libraries that the newest snapshot records. */
  private libraries: readonly LibraryInUse[]
  /** The segments that end after the newest snapshot. */
  private segments: Listed<SegmentName>[]
  /** The log is unbroken from this index to `head`. Only a snapshot in that span makes `head` restorable. */
  private unbrokenFrom: Index
  /** The index that this writer has last put into the object `latest`. */
  private announced: Index
  /** The indexes after which the last few segments begin, oldest first. */
  private recentStarts: Index[]
  /** The keys of the recent segments that are known to hold this cluster's history. */
  private ownKeys = new Set<string>()

  constructor(
    parts: ArchiveParts,
    entries: RecentEntries,
    lineage: string,
    found: Survey,
    libraries: readonly LibraryInUse[],
  ) {
    this.parts = parts
    this.entries = entries
    this.lineage = lineage
    this.head = found.head
    this.isRestorable = found.head !== undefined && found.restorable?.index === found.head.index
    this.oldestSnapshot = found.oldestSnapshot?.index
    this.newestSnapshot = found.newestSnapshot
    this.libraries = libraries
    this.segments = [...found.segments]
    this.unbrokenFrom = found.head?.index ?? 0
    this.announced = found.head?.index ?? 0
    this.recentStarts = found.segments.slice(-watchedSegments).map(({ after }) => after)
  }

  /** Whether this member still has the entries that follow the head. */
  get canContinue(): boolean {
    return this.head !== undefined && this.entries.hasAllAfter(this.head.index)
  }

  /** Whether the head cannot be restored, or only with the user's code, or perhaps only with another library. */
  get needsSnapshot(): boolean {
    return !this.isRestorable || this.segments.some(({ needsCode }) => needsCode) || this.hasLibraryChanged
  }

  /** Whether the members' libraries have changed since the newest snapshot. */
  private get hasLibraryChanged(): boolean {
    const { parts, newestSnapshot, libraries } = this
    if (!areSameLibraries(libraries, currentLibraries(parts))) return true

    // The list is the same after an update that was undone, or that has reached one more member.
    return parts.libraryWatch.lastChange > (newestSnapshot?.index ?? 0)
  }

  get hasOutgrownSnapshot(): boolean {
    const logBytes = this.segments.reduce((sum, { size }) => sum + size, 0)
    const ageMs = (this.head?.time ?? 0) - (this.newestSnapshot?.time ?? 0)
    return (
      logBytes > (this.newestSnapshot?.size ?? 0) || this.segments.length >= segmentsMax || ageMs >= snapshotAgeMsMax
    )
  }

  /** Lists the last segments, and any beyond the head. Returns none if all are known to hold this cluster's history. */
  async listUnlessKnown(signal: AbortSignal): Promise<Listed<SegmentName>[]> {
    const watchedAfter = this.recentStarts[0] ?? this.newestSnapshot?.index ?? 0
    const from = watchedAfter + 1
    const segments = await collect(listObjects(this.parts.store, this.lineage, 'segment', { from, signal }))
    await this.noticeDeletion(segments, signal)

    const isKnown = segments.every(({ key }) => this.ownKeys.has(key))
    if (!isKnown) return segments

    this.markOwn(segments)
    return []
  }

  /** Calls for a snapshot if the object at the head is gone, as after `archive delete` of a lineage in use. */
  private async noticeDeletion(listedSegments: readonly Listed<SegmentName>[], signal: AbortSignal): Promise<void> {
    const { parts, lineage, newestSnapshot } = this
    if (!this.isRestorable || newestSnapshot === undefined) return

    const lastSegment = this.segments.at(-1)
    const listed =
      lastSegment === undefined
        ? await collect(listObjects(parts.store, lineage, 'snapshot', { from: newestSnapshot.index, signal }))
        : listedSegments
    const lastIndex = (lastSegment ?? newestSnapshot).index
    if (listed.some(({ index }) => index >= lastIndex)) return

    parts.log.error("this cluster's objects were deleted from the archive: it continues from a new snapshot", {
      url: parts.store.url,
      lineage,
    })
    this.markBroken()
  }

  /** Takes a result of `listUnlessKnown` that has been checked. */
  markOwn(segments: readonly Listed<SegmentName>[]): void {
    this.ownKeys = new Set(segments.map(({ key }) => key))
  }

  /** Gives up the log up to this position, and continues from there. */
  async skipTo(position: Position, signal: AbortSignal): Promise<void> {
    const { head, lineage } = this
    await putGap(this.parts.store, lineage, head?.index ?? 0, position.index, signal)

    if (head !== undefined)
      this.parts.log.warn(
        'the archive has a gap, because this member no longer has the log that the store lacks: it continues from a ' +
          'new snapshot',
        { lineage, after: new Date(head.time).toISOString() },
      )
    this.head = { ...position, time: Math.max(position.time, head?.time ?? 0) }
    this.unbrokenFrom = position.index
    this.isRestorable = false
  }

  /** Uploads the log up to the cut. It stops early if the entries are dropped meanwhile. */
  async append(cut: Cut, signal: AbortSignal): Promise<void> {
    while (this.canContinue && (this.head?.index ?? 0) < cut.index) {
      const { name, bytes } = this.nextSegment(cut)
      const key = keyOf(this.lineage, name)
      await this.parts.store.put(key, bytes, { signal })

      this.head = name
      this.segments.push({ ...name, key, size: bytes.length })
      this.ownKeys.add(key)
      this.recentStarts = [...this.recentStarts, name.after].slice(-watchedSegments)
      this.entries.dropThrough(name.index)
    }
  }

  private nextSegment(cut: Cut): { readonly name: SegmentName; readonly bytes: Uint8Array } {
    const after = present(this.head, 'a segment follows a position')
    const entries: RecentEntry[] = []
    let { time } = after
    let size = 0
    let isFull = false

    for (const entry of this.entries.after(after.index)) {
      if (entry.index > cut.index) break
      isFull = size >= this.parts.limits.segment
      if (isFull) break

      // Times never decrease, so one from a clock that has jumped ahead would spoil all later ones.
      time = Math.max(time, Math.min(entry.time, cut.now))
      entries.push({ ...entry, time })
      size += entry.bytes.length
    }

    const end = isFull
      ? { index: present(entries.at(-1), 'a full segment has an entry').index, time }
      : { index: cut.index, time: Math.max(time, cut.completeAt) }
    const link = this.entries.linkAt(end.index) ?? after.link
    const needsCode = entries.some((entry) => entry.needsCode)

    const name = { type: 'segment', ...end, link, after: after.index, needsCode } as const
    return { name, bytes: encodeSegment(keyOf(this.lineage, name), { after, entries }) }
  }

  /** Records how far the lineage reaches, so that a reader notices if its newest objects are missing. */
  async announce(signal: AbortSignal): Promise<void> {
    const { head, oldestSnapshot } = this
    if (head === undefined || !this.owesAnnouncement) return

    const key = latestKeyOf(this.lineage)
    await this.parts.store.put(key, encodeLatest(key, { ...head, oldestSnapshot }), { signal })
    this.announced = head.index
  }

  /** The newest point that can be restored, once `isRestorable` holds. A snapshot may be later than the log's end. */
  get newestPoint(): Pick<Position, 'index' | 'time'> {
    const { index, time } = present(this.head, 'a restorable lineage has a head')
    return { index, time: Math.max(time, this.newestSnapshot?.time ?? 0) }
  }

  get owesAnnouncement(): boolean {
    return this.isRestorable && this.announced !== this.head?.index
  }

  snapshotStored(snapshot: Listed<SnapshotName>, libraries: readonly LibraryInUse[]): void {
    this.oldestSnapshot ??= snapshot.index
    this.newestSnapshot = snapshot
    this.libraries = libraries
    this.segments = this.segments.filter(({ index }) => index > snapshot.index)
    if (this.isRestorable || snapshot.index < this.unbrokenFrom) return

    this.isRestorable = true
    this.announced = 0
  }

  /** Called if objects that the head depends on are missing or damaged, or may be. */
  markBroken(): void {
    this.isRestorable = false
    this.unbrokenFrom = this.head?.index ?? 0
  }
}

/** Records that the log after `after`, through `index`, may be absent. */
export async function putGap(
  store: ArchiveStore,
  lineage: string,
  after: Index,
  index: Index,
  signal: AbortSignal,
): Promise<void> {
  const key = keyOf(lineage, { type: 'gap', after, index })
  await store.put(key, encodeGap(key), { signal })
}
