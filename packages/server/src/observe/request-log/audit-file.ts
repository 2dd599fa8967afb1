import { open } from 'node:fs/promises'
import type { Logger } from 'synod/internal/core'
import { startInterval, startTimeout } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../../base/exit.ts'
import { checkAppendable, openStream } from '../../base/output/destinations.ts'
import { finishesWithin } from '../../base/output/finishes-within.ts'
import type { Output } from '../../base/output/output.ts'
import { AuditQueue } from './audit-queue.ts'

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
 * `append` adds a record to a queue, and a timer then writes all queued records as one batch. While the destination
 * hangs or fails, records pile up in the queue. Once that is full, further ones are dropped and counted.
 *
 * A regular file is opened anew for each batch, so it can be rotated without a signal. Standard output, a FIFO or a
 * device is opened once, as a `stream`.
 */
export class AuditFile {
  /** The number of failed or stalled writes. */
  failures = 0
  private readonly path: string
  private readonly log: Logger
  /**
   * Holds the records in two stages. New ones wait for the next batch. `startBatch` joins them into `queue.batch`, the
   * bytes to write, from which a write removes what it has written.
   */
  private readonly queue: AuditQueue
  /** Whether the first flush has found out if the path leads to a regular file or a stream. */
  private isExamined = false
  /** Undefined for a regular file, and until the path has been examined. */
  private stream: Output | undefined
  private isFailing = false
  private isClosed = false
  /** Starts the next flush. It stays set until that flush has ended. */
  private timer: NodeJS.Timeout | undefined
  /** Reports a write that hangs. */
  private watchdog: NodeJS.Timeout | undefined
  /** Flushes run one after the other. Each new one waits for this promise, and replaces it. */
  private lastFlush: Promise<void> = Promise.resolve()

  constructor(path: string, log: Logger, waitingBytesMax: number = 16 * 1024 * 1024) {
    this.path = path
    this.log = log
    this.queue = new AuditQueue(waitingBytesMax)

    // Examine the path now, without waiting for the first record.
    void this.flush()
  }

  /** The total number of dropped records. */
  get dropped(): number {
    return this.queue.dropped
  }

  append(record: object): void {
    if (this.queue.isFull) {
      // Log only the first of a series of dropped records. From then on, the queue has a gap.
      if (!this.queue.hasGap) this.log.error(`dropping audit records, because too many are waiting for ${this.path}`)
      this.queue.countDropped()
      return
    }

    this.queue.add(record)
    this.scheduleFlush(batchMs)
  }

  /** Writes the waiting records. Never rejects. */
  async flush(): Promise<void> {
    this.lastFlush = this.lastFlush.then(async () => this.writeWaiting())
    await this.lastFlush
  }

  /** Tries one last flush, for at most `closingMs`. If that hangs or fails, it logs the loss of the queued records. */
  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.timer)
    const hasFlushEnded = await finishesWithin(closingMs, this.flush())
    clearInterval(this.watchdog)
    this.stream?.close().catch((error: unknown) => this.recordFailure(messageOf(error)))

    if (!this.queue.isEmpty && (!hasFlushEnded || this.isFailing))
      this.log.error(`the audit records that were waiting for ${this.path} are lost`)
  }

  private scheduleFlush(delayMs: number): void {
    if (this.timer === undefined && !this.isClosed) this.timer = startTimeout(() => void this.flushAndRepeat(), delayMs)
  }

  /** Flushes, and schedules the next flush if this one has failed, or more records have arrived meanwhile. */
  private async flushAndRepeat(): Promise<void> {
    await this.flush()
    this.timer = undefined
    if (this.isFailing) this.scheduleFlush(retryMs)
    else if (this.queue.hasNextBatch) this.scheduleFlush(batchMs)
  }

  /** Writes all waiting records. It counts and logs a failure instead of rejecting. */
  private async writeWaiting(): Promise<void> {
    // A stream retries a failed write by itself, so its failure shows only as a write that does not finish.
    const reportStall = (): void =>
      this.recordFailure(this.stream?.error ?? `a write has not finished in ${stalledMs / 1000} s`)
    this.watchdog = startInterval(reportStall, stalledMs)

    try {
      if (!this.isExamined) this.stream = await openStream(this.path)
      this.isExamined = true

      // Finish what an earlier failure has left of its batch, before starting the next.
      await this.writeBatch()
      this.queue.startBatch()
      await this.writeBatch()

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

  /** Writes the queue's current batch, and leaves in it whatever could not be written. */
  private async writeBatch(): Promise<void> {
    const { queue, stream } = this
    if (queue.batch.length === 0) return

    if (stream === undefined) return this.appendToFile()
    await new Promise<void>((resolve) => stream.write(queue.batch, resolve))
    queue.batch = new Uint8Array(0)
  }

  private async appendToFile(): Promise<void> {
    const { queue } = this
    const file = await open(this.path, 'a', fileMode)
    try {
      while (queue.batch.length > 0) {
        const { bytesWritten } = await file.write(queue.batch)
        queue.batch = queue.batch.subarray(bytesWritten)
      }
    } finally {
      await file.close()
    }
  }
}
