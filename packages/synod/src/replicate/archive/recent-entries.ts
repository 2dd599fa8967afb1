import type { Index } from '../../core/index.ts'
import type { EndedEntry, Operation } from '../../machine/index.ts'
import { linkOf } from './layout.ts'
import type { ArchivedEntry, StateCheck } from './objects.ts'

/** An applied entry. Its `time` is 0 unless it has a run or a migration. */
export interface RecentEntry extends ArchivedEntry {
  /** False if it has only the members' bookkeeping, which even an idle cluster writes. */
  readonly isChange: boolean
  readonly needsCode: boolean
  /** When this member applied it, on the monotonic clock. */
  readonly appliedAt: number
}

/** The operations that are worth an upload. The others are uploaded with the next change. */
const changeTypes = new Set<Operation['type']>(['run', 'part', 'upgrade', 'performed', 'retryTimers', 'dropTimers'])
/** An estimate of the memory that an entry needs besides its bytes. */
const overheadBytes = 300

function needsUserCode(operations: readonly Operation[]): boolean {
  return operations.some(({ type }) => type === 'upgrade' || type === 'setExecution')
}

/** Whether an entry with these operations is more than the members' bookkeeping. */
export function hasChange(operations: readonly Operation[]): boolean {
  return needsUserCode(operations) || operations.some(({ type }) => changeTypes.has(type))
}

function sizeOf({ bytes }: RecentEntry): number {
  return bytes.length + overheadBytes
}

/**
 * The newest applied entries, in bounded memory. Every member keeps them, so that a new leader can continue the archive
 * where the previous one stopped. They are separate from the engine's log, so a slow store never delays its compaction.
 */
export class RecentEntries {
  /** The index of the newest change, or 0. */
  lastChange: Index = 0
  /** The highest time of any entry. */
  latestTime = 0
  /** The memory in use. */
  bytes = 0
  /** Ascending by index, from the position `first` on. The places before that are empty, and are reclaimed in bulk. */
  private entries: (RecentEntry | undefined)[] = []
  private first = 0
  /** No entry after this index is missing. */
  private completeAfter: Index = 0
  /** The last entry that was dropped. It has the link for `completeAfter`. */
  private dropped: RecentEntry | undefined

  /** Forgets everything, because the state has jumped to this index. */
  restartAfter(index: Index): void {
    this.entries = []
    this.first = 0
    this.bytes = 0
    this.completeAfter = index
    this.dropped = undefined
  }

  add({ index, bytes, operations }: EndedEntry, check: StateCheck | undefined, appliedAt: number): void {
    if (index <= this.completeAfter) return

    // Only a member that has checked its clock proposes a run or a migration.
    const [inputs] = operations
    const hasTime = inputs?.type === 'inputs' && operations.some(({ type }) => type === 'run' || type === 'upgrade')
    const needsCode = needsUserCode(operations)
    const isChange = hasChange(operations)

    // The bytes may be a view of a much larger buffer, so they are copied.
    const time = hasTime ? inputs.time : 0
    const entry = { index, time, check, bytes: new Uint8Array(bytes), isChange, needsCode, appliedAt }
    this.entries.push(entry)
    this.bytes += sizeOf(entry)
    this.latestTime = Math.max(this.latestTime, time)
    if (isChange) this.lastChange = index
  }

  /** Whether all entries after this index are here. */
  hasAllAfter(index: Index): boolean {
    return index >= this.completeAfter
  }

  *after(index: Index): Iterable<RecentEntry> {
    for (const entry of this.entries.slice(this.placeAfter(index))) if (entry !== undefined) yield entry
  }

  /** Returns undefined if the last entry at or before the index is unknown. */
  linkAt(index: Index): string | undefined {
    if (!this.hasAllAfter(index)) return undefined

    const entry = this.entries[this.placeAfter(index) - 1] ?? this.dropped
    return entry && linkOf(entry.bytes)
  }

  /** Drops the oldest entries until the rest fits. */
  shrinkTo(bytesMax: number): void {
    this.dropWhile(() => this.bytes > bytesMax)
  }

  dropThrough(index: Index): void {
    this.dropWhile((oldest) => oldest.index <= index)
  }

  private dropWhile(shouldDrop: (oldest: RecentEntry) => boolean): void {
    for (let oldest = this.entries[this.first]; oldest !== undefined && shouldDrop(oldest);) {
      this.dropped = oldest
      this.completeAfter = oldest.index
      this.bytes -= sizeOf(oldest)
      this.entries[this.first] = undefined
      oldest = this.entries[++this.first]
    }

    if (2 * this.first <= this.entries.length) return
    this.entries = this.entries.slice(this.first)
    this.first = 0
  }

  /** The place in `entries` of the first entry after the index. */
  private placeAfter(index: Index): number {
    let low = this.first
    let high = this.entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.entries[middle]?.index ?? 0) <= index) low = middle + 1
      else high = middle
    }
    return low
  }
}
