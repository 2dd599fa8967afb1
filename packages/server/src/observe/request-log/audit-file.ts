import { open } from 'node:fs/promises'
import type { Logger } from 'synod/internal/core'
import { startInterval, startTimeout } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../../base/exit.ts'
import { checkAppendable, openStream } from '../../base/output/destinations.ts'
import { finishesWithin } from '../../base/output/finishes-within.ts'
import { jsonLine } from '../../base/output/json-line.ts'
import type { Output } from '../../base/output/output.ts'

/** How long records are collected before they are written. */
const batchMs = 50
/** The pause after a failed write. */
const retryMs = 1000
/** A batch that takes this long counts as a failure. */
const stalledMs = 5000
/** How long a member that stops waits for the last records. */
const closingMs = 3000
const fileMode = 0o600

/** Creates the file. Throws a `CommandError` if it cannot be written. */
export function checkAuditFile(path: string): void {
  try {
    checkAppendable(path)
  } catch (error) {
    throw new CommandError(`--audit-log-file ${path} cannot be written: ${messageOf(error)}`)
  }
}

/**
 * Appends JSON lines to the audit log in batches, without blocking the main thread.
 *
 * `append` adds a record to `lines`. A timer then encodes those lines as one batch, `unwritten`, and writes it. While
 * the destination hangs or fails, records pile up in memory. Beyond a limit they are dropped, and a record that says
 * how many are missing takes their place.
 *
 * A regular file is opened anew for each batch, so it can be rotated without a signal. Standard output, a FIFO or a
 * device is opened once, as a `stream`.
 */
export class AuditFile {
  /** The number of failed or stalled writes. */
  failures = 0
  /** The total number of dropped records. */
  dropped = 0
  private readonly path: string
  private readonly log: Logger
  /** Records are dropped while this many bytes wait. */
  private readonly waitingMax: number
  /** Whether the first flush has found out if the path leads to a regular file or a stream. */
  private isExamined = false
  /** Undefined for a regular file, and until the path has been examined. */
  private stream: Output | undefined
  /** The lines for the next batch, and their total length. */
  private lines: string[] = []
  private linesLength = 0
  /** What remains of the current batch. After a failed write, it may begin in the middle of a line. */
  private unwritten: Uint8Array = new Uint8Array(0)
  /** The number of records that were dropped since the last one that was kept. */
  private droppedInRow = 0
  private isFailing = false
  private isClosed = false
  /** Starts the next flush. It stays set until that flush has ended. */
  private timer: NodeJS.Timeout | undefined
  /** Reports a write that hangs. */
  private watchdog: NodeJS.Timeout | undefined
  /** Flushes run one after the other. Each new one waits for this promise, and replaces it. */
  private lastFlush: Promise<void> = Promise.resolve()

  constructor(path: string, log: Logger, waitingMax: number = 16 * 1024 * 1024) {
    this.path = path
    this.log = log
    this.waitingMax = waitingMax

    // Examine the path now, without waiting for the first record.
    void this.flush()
  }

  append(record: object): void {
    if (this.linesLength + this.unwritten.length >= this.waitingMax) {
      if (this.droppedInRow === 0)
        this.log.error(`dropping audit records, because too many are waiting for ${this.path}`)
      this.droppedInRow++
      this.dropped++
      return
    }

    this.noteGap()
    this.add(record)
    this.scheduleFlush(batchMs)
  }

  /** Writes the waiting records. Never rejects. */
  async flush(): Promise<void> {
    this.lastFlush = this.lastFlush.then(async () => this.writeWaiting())
    await this.lastFlush
  }

  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.timer)
    const isFinished = await finishesWithin(closingMs, this.flush())
    clearInterval(this.watchdog)
    this.stream?.close().catch((error: unknown) => this.recordFailure(messageOf(error)))

    const hasWaitingRecords = this.lines.length > 0 || this.unwritten.length > 0
    if (hasWaitingRecords && (!isFinished || this.isFailing))
      this.log.error(`the audit records that were waiting for ${this.path} are lost`)
  }

  private add(record: object): void {
    const line = jsonLine(JSON.stringify(record))
    this.lines.push(line)
    this.linesLength += line.length
  }

  /** If records have just been dropped, adds one that says how many. */
  private noteGap(): void {
    if (this.droppedInRow > 0) this.add({ time: new Date().toISOString(), dropped: this.droppedInRow })
    this.droppedInRow = 0
  }

  private scheduleFlush(delayMs: number): void {
    if (this.timer === undefined && !this.isClosed) this.timer = startTimeout(() => void this.flushAndRepeat(), delayMs)
  }

  /** Flushes, and schedules the next flush if this one has failed, or more records have arrived meanwhile. */
  private async flushAndRepeat(): Promise<void> {
    await this.flush()
    this.timer = undefined
    if (this.isFailing) this.scheduleFlush(retryMs)
    else if (this.lines.length > 0 || this.droppedInRow > 0) this.scheduleFlush(batchMs)
  }

  /** Writes all waiting records. It counts and logs a failure instead of rejecting. */
  private async writeWaiting(): Promise<void> {
    // A stream retries a failed write by itself, so its failure shows only as a write that does not finish.
    const stalled = (): void =>
      this.recordFailure(this.stream?.error ?? `a write has not finished in ${stalledMs / 1000} s`)
    this.watchdog = startInterval(stalled, stalledMs)

    try {
      if (!this.isExamined) this.stream = await openStream(this.path)
      this.isExamined = true

      // First finish what an earlier failure has left of its batch.
      await this.writeUnwritten()

      // Then write the new lines as the next batch.
      this.noteGap()
      this.unwritten = Buffer.from(this.lines.join(''))
      this.lines = []
      this.linesLength = 0
      await this.writeUnwritten()

      if (this.isFailing) this.log.info(`the audit log ${this.path} can be written again`)
      this.isFailing = false
    } catch (error) {
      this.recordFailure(messageOf(error))
    } finally {
      clearInterval(this.watchdog)
    }
  }

  private recordFailure(why: string): void {
    this.failures++
    if (!this.isFailing) this.log.error(`cannot write the audit log ${this.path}, retrying: ${why}`)
    this.isFailing = true
  }

  /** Writes `unwritten`, and leaves in it whatever could not be written. */
  private async writeUnwritten(): Promise<void> {
    if (this.unwritten.length === 0) return

    const { stream } = this
    if (stream === undefined) return this.appendToFile()
    await new Promise<void>((resolve) => stream.write(this.unwritten, resolve))
    this.unwritten = new Uint8Array(0)
  }

  private async appendToFile(): Promise<void> {
    const file = await open(this.path, 'a', fileMode)
    try {
      while (this.unwritten.length > 0) {
        const { bytesWritten } = await file.write(this.unwritten)
        this.unwritten = this.unwritten.subarray(bytesWritten)
      }
    } finally {
      await file.close()
    }
  }
}
