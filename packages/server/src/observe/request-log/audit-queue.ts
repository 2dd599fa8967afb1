import { jsonLine } from '../../base/output/json-line.ts'

/**
 * The audit records that have not been written yet. They are collected as JSON lines, and then joined into a batch.
 *
 * The queue has a size limit. Records beyond it are dropped, and a single record that says how many are missing takes
 * their place: the log then has, for example, the records 1, 2, `{ dropped: 3 }` and 6.
 */
export class AuditQueue {
  /** The total number of dropped records. */
  dropped = 0
  /** What remains to be written of the current batch. After a failed write, it may begin in the middle of a line. */
  batch: Uint8Array = new Uint8Array(0)
  private readonly bytesMax: number
  /** The lines for the next batch, and their total length. */
  private lines: string[] = []
  private linesLength = 0
  /** The number of records that were dropped since the last one that was kept. */
  private droppedInRow = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  get isEmpty(): boolean {
    return this.lines.length === 0 && this.batch.length === 0
  }

  get isFull(): boolean {
    return this.linesLength + this.batch.length >= this.bytesMax
  }

  /** Whether records were dropped, and no record says so yet. */
  get hasGap(): boolean {
    return this.droppedInRow > 0
  }

  /** Whether `startBatch` would have anything to put into a batch. */
  get hasNextBatch(): boolean {
    return this.lines.length > 0 || this.hasGap
  }

  add(record: object): void {
    this.noteGap()
    this.addLine(record)
  }

  countDropped(): void {
    this.droppedInRow++
    this.dropped++
  }

  /** Makes the collected lines the current `batch`. The previous batch must have been written completely. */
  startBatch(): void {
    this.noteGap()
    this.batch = Buffer.from(this.lines.join(''))
    this.lines = []
    this.linesLength = 0
  }

  private noteGap(): void {
    if (this.hasGap) this.addLine({ time: new Date().toISOString(), dropped: this.droppedInRow })
    this.droppedInRow = 0
  }

  private addLine(record: object): void {
    const line = jsonLine(JSON.stringify(record))
    this.lines.push(line)
    this.linesLength += line.length
  }
}
