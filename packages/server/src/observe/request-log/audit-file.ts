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
const retryMs = 1000
/** A batch that takes this long counts as a failure. */
const stalledMs = 5000
/** How long a member that stops waits for the last records. */
const closingMs = 3000
const mode = 0o600

/** Creates the file. Throws a `CommandError` if it cannot be written. */
export function checkAuditFile(path: string): void {
  try {
    checkAppendable(path)
  } catch (error) {
    throw new CommandError(`--audit-log-file ${path} cannot be written: ${messageOf(error)}`)
  }
}

/**
 * Appends JSON lines to a file in batches, off the main thread. The file is opened for each batch, so it can be rotated
 * without a signal. Standard output, a FIFO or a device stays open instead. While the destination is stalled or cannot
 * be written, records wait in memory, and beyond a limit they are dropped.
 */
export class AuditFile {
  failures = 0
  dropped = 0
  private readonly path: string
  private readonly log: Logger
  /** Records are dropped while this many bytes wait. */
  private readonly waitingMax: number
  /** Undefined for a regular file, and until the path has been examined. */
  private stream: Output | undefined
  private isExamined = false
  /** The lines for the next batch, and their total length. */
  private lines: string[] = []
  private length = 0
  /** The rest of the current batch. A write that failed halfway continues in the middle of its line. */
  private unwritten: Uint8Array = new Uint8Array(0)
  /** The number of records that were dropped since the last one that was kept. */
  private gap = 0
  private isFailing = false
  private isClosed = false
  private timer: NodeJS.Timeout | undefined
  private watchdog: NodeJS.Timeout | undefined
  /** The end of the chain of flushes, which run one after the other. */
  private writing: Promise<void> = Promise.resolve()

  constructor(path: string, log: Logger, waitingMax: number = 16 * 1024 * 1024) {
    this.path = path
    this.log = log
    this.waitingMax = waitingMax

    // The first flush finds out what the path leads to.
    void this.flush()
  }

  append(record: object): void {
    if (this.length + this.unwritten.length >= this.waitingMax) {
      if (this.gap === 0) this.log.error(`dropping audit records, because too many are waiting for ${this.path}`)
      this.gap++
      this.dropped++
      return
    }

    this.noteGap()
    this.add(record)
    this.schedule(batchMs)
  }

  /** Writes the waiting records. Never rejects. */
  async flush(): Promise<void> {
    this.writing = this.writing.then(async () => this.write())
    await this.writing
  }

  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.timer)
    const isFinished = await finishesWithin(closingMs, this.flush())
    clearInterval(this.watchdog)
    this.stream?.close().catch((error: unknown) => this.failed(messageOf(error)))

    const isWaiting = this.lines.length + this.unwritten.length > 0
    if (isWaiting && (!isFinished || this.isFailing))
      this.log.error(`the audit records that were waiting for ${this.path} are lost`)
  }

  private add(record: object): void {
    const line = jsonLine(JSON.stringify(record))
    this.lines.push(line)
    this.length += line.length
  }

  /** Adds a record that says how many were dropped here. */
  private noteGap(): void {
    if (this.gap > 0) this.add({ time: new Date().toISOString(), dropped: this.gap })
    this.gap = 0
  }

  private schedule(delayMs: number): void {
    if (this.timer === undefined && !this.isClosed) this.timer = startTimeout(() => void this.flushAndRepeat(), delayMs)
  }

  private async flushAndRepeat(): Promise<void> {
    await this.flush()
    this.timer = undefined
    if (this.isFailing) this.schedule(retryMs)
    else if (this.lines.length + this.gap > 0) this.schedule(batchMs)
  }

  /** Writes all waiting records. It counts and logs a failure instead of rejecting. */
  private async write(): Promise<void> {
    const stalled = (): void => this.failed(this.stream?.error ?? `a write has not finished in ${stalledMs / 1000} s`)
    this.watchdog = startInterval(stalled, stalledMs)

    try {
      if (!this.isExamined) this.stream = await openStream(this.path)
      this.isExamined = true

      // First finish what an earlier failure has left of its batch.
      await this.writeBatch()

      this.noteGap()
      this.unwritten = Buffer.from(this.lines.join(''))
      this.lines = []
      this.length = 0
      await this.writeBatch()

      if (this.isFailing) this.log.info(`the audit log ${this.path} can be written again`)
      this.isFailing = false
    } catch (error) {
      this.failed(messageOf(error))
    } finally {
      clearInterval(this.watchdog)
    }
  }

  private failed(why: string): void {
    this.failures++
    if (!this.isFailing) this.log.error(`cannot write the audit log ${this.path}, retrying: ${why}`)
    this.isFailing = true
  }

  /** Writes `unwritten`, and leaves in it whatever could not be written. */
  private async writeBatch(): Promise<void> {
    if (this.unwritten.length === 0) return

    const { stream } = this
    if (stream === undefined) return this.appendToFile()
    await new Promise<void>((resolve) => stream.write(this.unwritten, resolve))
    this.unwritten = new Uint8Array(0)
  }

  private async appendToFile(): Promise<void> {
    const file = await open(this.path, 'a', mode)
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
