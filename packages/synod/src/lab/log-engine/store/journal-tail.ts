import { segmentFileName, type Journal } from '../../../journal/index.ts'
import type { VirtualDisk } from '../../../simulator/index.ts'

/** The number of syncs that are remembered. */
const syncsMax = 16

/** Remembers where the last syncs of one process's journal ended, so that a fault can undo exactly those. */
export class JournalTail {
  readonly journal: Pick<Journal<unknown>, 'synced' | 'durable' | 'segments'>
  /** The positions up to which the journal was synced, the newest last. */
  private readonly positions: number[] = []

  constructor(journal: JournalTail['journal']) {
    this.journal = journal
  }

  /** Called after each event. */
  observe(): void {
    const { synced, durable } = this.journal
    if (durable === 0 || synced === this.positions.at(-1)) return

    this.positions.push(synced)
    if (this.positions.length > syncsMax) this.positions.shift()
  }

  /** Truncates the newest segment, so that it loses what these syncs wrote, or all its records if it has fewer. */
  lose(disk: VirtualDisk, syncs: number): void {
    const head = this.journal.segments.inUse.at(-1)
    const position = this.positions.at(-1 - syncs) ?? this.positions[0]
    if (head === undefined || position === undefined) return

    // A segment ends with a copy of its head, where no record is read. If the last record that is read extends into
    // that place, even by one byte, recovery knows that the file was truncated.
    const recordsEnd = head.length + Math.max(0, position - head.start)
    const length = recordsEnd + head.length - 1

    const name = segmentFileName(head.id)
    if (length < (disk.files.get(name)?.bytes.length ?? 0)) disk.truncate(name, length)
  }
}
