import { segmentFileName, type Journal } from '../../../journal/index.ts'
import type { VirtualDisk } from '../../../simulator/index.ts'

/** How many of the latest syncs are remembered. */
const syncsMax = 16

/**
 * Simulates a faulty disk that loses writes which it has already acknowledged. To undo exactly the last few syncs of a
 * member's journal, this class remembers where each of them ended. There is one instance for each process of a member.
 *
 * A "position" is a byte offset in the whole journal, which is stored in several files, called segments.
 */
export class JournalTail {
  /** The member's journal. */
  readonly journal: Pick<Journal<unknown>, 'synced' | 'durable' | 'segments'>
  /** The positions up to which the journal was synced, the newest last. */
  private readonly positions: number[] = []

  constructor(journal: JournalTail['journal']) {
    this.journal = journal
  }

  /**
   * Called after each event. Notes the synced position, if this process has written anything and the position is new.
   */
  observe(): void {
    const { synced: syncedPosition, durable: recordsSyncedSinceStart } = this.journal
    if (recordsSyncedSinceStart === 0 || syncedPosition === this.positions.at(-1)) return

    this.positions.push(syncedPosition)
    if (this.positions.length > syncsMax) this.positions.shift()
  }

  /**
   * Truncates the newest segment, so that it loses what the last `syncs` syncs wrote. Older segments are left alone.
   */
  lose(disk: VirtualDisk, syncs: number): void {
    // A segment's file has this layout:   | head | records | free space | copy of the head |
    // The head describes the segment: `length` is the size of the head itself, and `start` the first record's position.
    const head = this.journal.segments.inUse.at(-1)
    // If fewer syncs are remembered, go back to the oldest of them.
    const keptUpTo = this.positions.at(-1 - syncs) ?? this.positions[0]
    if (head === undefined || keptUpTo === undefined) return

    // Recovery must be able to tell that the file was truncated. It expects the file to end with the copy of the head,
    // so it notices if a record reaches into that place. The new length makes the last kept record do so by one byte.
    const keptRecordBytes = Math.max(0, keptUpTo - head.start)
    const shortestIntactLength = head.length + keptRecordBytes + head.length
    const truncatedLength = shortestIntactLength - 1

    const name = segmentFileName(head.id)
    if (truncatedLength < (disk.files.get(name)?.bytes.length ?? 0)) disk.truncate(name, truncatedLength)
  }
}
