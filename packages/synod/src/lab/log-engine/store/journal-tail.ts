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
  /**
   * `synced` is the position up to which the journal is synced. `durable` counts the records that this process synced.
   */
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
    const { synced, durable } = this.journal
    if (durable === 0 || synced === this.positions.at(-1)) return

    this.positions.push(synced)
    if (this.positions.length > syncsMax) this.positions.shift()
  }

  /**
   * Truncates the newest segment, so that it loses what the last `syncs` syncs wrote. Older segments are left alone.
   */
  lose(disk: VirtualDisk, syncs: number): void {
    // A segment's file has this layout:   | head | records | free space | copy of the head |
    // The head and its copy are each `head.length` bytes long. The first record has the position `head.start`.
    const head = this.journal.segments.inUse.at(-1)
    // If fewer syncs are remembered, go back to the oldest of them.
    const keptUpTo = this.positions.at(-1 - syncs) ?? this.positions[0]
    if (head === undefined || keptUpTo === undefined) return

    // Recovery must be able to tell that the file was truncated. So make the file one byte too short for the kept
    // records and the copy of the head. Recovery then finds that the last record extends into the place reserved for
    // that copy.
    const recordsEnd = head.length + Math.max(0, keptUpTo - head.start)
    const length = recordsEnd + head.length - 1

    const name = segmentFileName(head.id)
    if (length < (disk.files.get(name)?.bytes.length ?? 0)) disk.truncate(name, length)
  }
}
