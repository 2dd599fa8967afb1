import type { Writes } from '../runs/writes.ts'
import { lineOfWrite, tableAndKeyOf, type TableWrite } from './table-writes.ts'

interface ChangedRow {
  /** The row before the command, or an empty string if there was none. */
  readonly original: string
  /** The command's latest write of the row, as a line for the log. */
  readonly line: string
}

/**
 * Collects the rows that one command changes on the leader. The log gets only the last write of each row, and nothing
 * for a row that ends as it began.
 */
export class ChangedRows {
  private readonly writes: Writes
  /** The rows by their table and key. */
  private readonly rows = new Map<string, ChangedRow>()
  /** The length of all their lines, with line breaks. */
  private length = 0

  constructor(writes: Writes) {
    this.writes = writes
  }

  /**
   * Notes a write that replaces the row `old`. Throws a `RangeError` if the changed rows would no longer fit into a log
   * entry. Whatever it throws, even a stack overflow, the write is then not noted.
   */
  note(write: TableWrite, old: string): void {
    const line = lineOfWrite(write)
    const id = tableAndKeyOf(line)
    const earlier = this.rows.get(id)
    const original = earlier?.original ?? old
    const isRestored = write.row === original

    const freedLength = earlier === undefined ? 0 : earlier.line.length + 1
    const length = this.length - freedLength + (isRestored ? 0 : line.length + 1)
    this.writes.checkSpaceFor(length)

    if (isRestored) this.rows.delete(id)
    else this.rows.set(id, { original, line })
    this.length = length
  }

  /** Adds the rows to the command's writes, once the command has returned. */
  finish(): void {
    for (const { line } of this.rows.values()) this.writes.add(line)
  }
}
