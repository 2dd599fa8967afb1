import { segmentFileName, type Journal } from '../../../journal/index.ts'
import type { VirtualDisk } from '../../../simulator/index.ts'

/** The number of syncs that are remembered. */
const syncsMax = 16

/**
 * Remembers where the last syncs of one process's journal ended, so that a simulated fault can undo exactly those, as a
 * disk does that loses acknowledged writes. `StruckStore` keeps one for each member.
 *
 * A position is a byte offset in the whole journal. The journal's `synced` is the position up to which it is synced,
 * and its `durable` is the number of records that this process has made durable.
 */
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

  /** Truncates the newest segment, so that it loses what the last `syncs` syncs wrote, or at most all its records. */
  lose(disk: VirtualDisk, syncs: number): void {
    // A segment's file begins with its "head", which is `head.length` bytes long. The records follow, and the first of
    // them has the position `head.start`.
    const head = this.journal.segments.inUse.at(-1)
    const keptUpTo = this.positions.at(-1 - syncs) ?? this.positions[0]
    if (head === undefined || keptUpTo === undefined) return

    // The last `head.length` bytes of a file are reserved for a copy of the head. Make the file one byte too short for
    // the kept records and that copy. The last record then extends into the reserved place, from which recovery knows
    // that the file was truncated.
    const recordsEnd = head.length + Math.max(0, keptUpTo - head.start)
    const length = recordsEnd + head.length - 1

    const name = segmentFileName(head.id)
    if (length < (disk.files.get(name)?.bytes.length ?? 0)) disk.truncate(name, length)
  }
}
