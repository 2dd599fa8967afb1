import { messageOf } from '../exit.ts'
import type { Sink, Texts } from './sinks.ts'

const longestRetryMs = 200
/** A background write that takes this long counts as a failure, until it ends. */
const stalledMs = 5000
/** The most buffers that one system call takes. */
const batchMax = 1024

/** The bytes of one call of `Output.write`, usually a log line. */
interface QueuedText {
  /** The part that is not written yet. */
  bytes: Uint8Array
  /** Called when all of it has been written. */
  readonly onWritten: () => void
  /**
   * Whether the caller already knows that this text is delayed, in which case `onFailure` does not receive it. That is
   * so if `onFailure` has received it before, or if the caller queued it while `error` was set.
   */
  isReported: boolean
}

/**
 * Writes texts to a sink, such as a file or a pipe, in order and without waiting for it. A write begins at once if
 * possible, so that the last lines before a crash are not lost. If the sink is busy or fails, the text stays queued and
 * is retried at growing intervals. The queue has no limit, so callers must limit how much they write.
 */
export class Output {
  /**
   * Why the last write failed, or undefined while the output works. A reader that is merely behind (EAGAIN) does not
   * count as a failure.
   */
  error: string | undefined
  readonly sink: Sink
  private readonly onFailure: ((waiting: readonly Uint8Array[]) => void) | undefined
  private readonly queue: QueuedText[] = []
  /** Whether a write or a retry is pending. Whichever it is goes on to write the rest of the queue when it ends. */
  private isBusy = false
  private isClosed = false
  private retryTimer: NodeJS.Timeout | undefined
  private retryMs = 1

  /**
   * `onFailure` is called when a working output begins to fail, and not again until it has recovered. It receives the
   * unwritten texts that were queued while the output worked, so that the caller can also write them elsewhere.
   */
  constructor(sink: Sink, onFailure?: (waiting: readonly Uint8Array[]) => void) {
    this.sink = sink
    this.onFailure = onFailure
  }

  /** Queues a text, and calls `onWritten` once all of it has been written. */
  write(bytes: Uint8Array, onWritten: () => void): void {
    this.queue.push({ bytes, onWritten, isReported: this.error !== undefined })
    if (!this.isBusy) this.drain()
  }

  /**
   * Abandons the queue and closes the sink. Does nothing for standard output and error, whose sinks have no `close`.
   */
  async close(): Promise<void> {
    if (this.sink.close === undefined) return

    this.isClosed = true
    clearTimeout(this.retryTimer)
    await this.sink.close()
  }

  /** Writes until the queue is empty, or until it has to wait for the sink or for a retry. */
  private drain(): void {
    this.isBusy = true

    for (let texts = this.advanceToNextBatch(); texts !== undefined; texts = this.advanceToNextBatch()) {
      try {
        const result = this.sink.write(texts)
        // A sink that writes in the background returns a promise instead of the number of bytes.
        if (typeof result !== 'number') {
          void this.continueAfter(result)
          return
        }
        this.recordWritten(result)
      } catch (error) {
        this.retryLater(error)
        return
      }
    }

    this.isBusy = false
  }

  /**
   * Removes the fully written texts from the queue, and calls their callbacks. Returns the texts to write next, or
   * undefined if none is left or the output is closed.
   */
  private advanceToNextBatch(): Texts | undefined {
    while (this.queue[0]?.bytes.length === 0) this.queue.shift()?.onWritten()

    const [first, ...others] = this.queue.slice(0, batchMax).map(({ bytes }) => bytes)
    return first === undefined || this.isClosed ? undefined : [first, ...others]
  }

  /** Waits for a background write, and then continues with the queue. */
  private async continueAfter(writing: Promise<number>): Promise<void> {
    const stalled = (): void => this.fail(`a write has not finished in ${stalledMs / 1000} s`)
    const watchdog = setTimeout(stalled, stalledMs).unref()

    try {
      this.recordWritten(await writing)
    } catch (error) {
      this.retryLater(error)
      return
    } finally {
      clearTimeout(watchdog)
    }

    this.drain()
  }

  /**
   * Handles a successful write: ends any failure, and cuts the written bytes off the texts at the front of the queue.
   */
  private recordWritten(byteCount: number): void {
    this.error = undefined
    this.retryMs = 1

    let remaining = byteCount
    for (const text of this.queue) {
      if (remaining === 0) break
      const taken = Math.min(remaining, text.bytes.length)
      text.bytes = text.bytes.subarray(taken)
      remaining -= taken
    }
  }

  private retryLater(error: unknown): void {
    if (this.isClosed) return

    // EAGAIN means that the output works, and its reader is only behind.
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') this.error = undefined
    else this.fail(messageOf(error))

    this.retryTimer = setTimeout(() => this.drain(), this.retryMs).unref()
    this.retryMs = Math.min(2 * this.retryMs, longestRetryMs)
  }

  /** Records the failure, and calls `onFailure` if the output has worked until now. */
  private fail(why: string): void {
    const wasFailing = this.error !== undefined
    this.error = why
    if (wasFailing) return

    const unreported = this.queue.filter(({ isReported }) => !isReported)
    for (const text of unreported) text.isReported = true
    this.onFailure?.(unreported.map(({ bytes }) => bytes))
  }
}
