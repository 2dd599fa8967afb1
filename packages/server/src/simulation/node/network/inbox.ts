import type { Segment } from '../../os/pipe.ts'
import type { Process } from '../../os/process.ts'

/** The most bytes that one read takes. */
const readBytes = 64 * 1024
/** While a fault makes a machine read slowly, each read waits this long, and takes at most this many bytes. */
const slowRead = { bytes: 1024, delayMs: 250 }

/** The socket to which an inbox belongs. */
export interface InboxReader {
  isClosed(): boolean
  /** Receives the result of one read: some data, a FIN or a reset. */
  read(segment: Segment): void
}

/**
 * The kernel's receive buffer of a simulated socket. It holds the segments that have arrived, and hands them to the
 * socket in order. Each read is an event of the socket's process, so nothing is read while that is paused.
 *
 * A `Segment` is a `Buffer` of data, or one of two strings: `'fin'` for the end of the data, and `'rst'` for a reset.
 */
export class Inbox {
  /** False while the stream's buffer is full, because the program is not reading. */
  wantsData = true
  private readonly process: Process
  private readonly reader: InboxReader
  private readonly segments: Segment[] = []
  private isReadScheduled = false

  constructor(process: Process, reader: InboxReader) {
    this.process = process
    this.reader = reader
  }

  /** Whether it holds unread data, as opposed to nothing but a FIN or a reset. */
  get hasData(): boolean {
    return this.segments.some((segment) => typeof segment !== 'string')
  }

  add(segment: Segment): void {
    this.segments.push(segment)
    this.scheduleRead()
  }

  /** The program wants data again. */
  resume(): void {
    this.wantsData = true
    this.scheduleRead()
  }

  /** Whether a fault is making the process's machine read slowly. */
  private get isSlow(): boolean {
    return this.process.host.slowReads > 0
  }

  private scheduleRead(): void {
    if (this.isReadScheduled || !this.wantsData || this.segments.length === 0) return

    this.isReadScheduled = true
    this.process.post(() => this.read(), this.isSlow ? slowRead.delayMs : 0)
  }

  /** Performs one read: either of the data at the front, or of the FIN or reset that is next. */
  private read(): void {
    this.isReadScheduled = false
    if (this.reader.isClosed()) return

    const data = this.takeData(this.isSlow ? slowRead.bytes : readBytes)
    const segment = data ?? this.segments.shift()
    if (segment !== undefined) this.reader.read(segment)

    this.scheduleRead()
  }

  /** Takes up to `bytesMax` bytes from the front. Returns undefined if a FIN or a reset is next. */
  private takeData(bytesMax: number): Buffer | undefined {
    const { segments } = this
    const parts: Buffer[] = []
    let left = bytesMax

    while (left > 0) {
      const next = segments[0]
      if (next === undefined || next === 'fin' || next === 'rst') break

      if (next.length > left) {
        // Only the start of this segment fits. The rest stays at the front, for the next read.
        parts.push(next.subarray(0, left))
        segments[0] = next.subarray(left)
        break
      }

      parts.push(next)
      segments.shift()
      left -= next.length
    }

    return parts.length > 1 ? Buffer.concat(parts) : parts[0]
  }
}
