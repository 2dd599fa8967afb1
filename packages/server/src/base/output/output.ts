import { messageOf } from '../exit.ts'
import type { Sink, Texts } from './sinks.ts'

const longestRetryMs = 200
/** A write to a file that takes this long counts as a failure, until it ends. */
const stalledMs = 5000
/** The most buffers that one system call takes. */
const batchMax = 1024

interface QueuedText {
  /** The part that is not written yet. */
  bytes: Uint8Array
  /** Called when all of it has been written. */
  readonly written: () => void
  /** True if `beganToFail` must not receive this text: it already has, or the text was queued during a failure. */
  isReported: boolean
}

/**
 * Writes texts in order, without waiting for the destination. A write begins at once if possible, so that the last
 * lines before a crash are not lost. Otherwise the text is queued and retried. Callers limit how much they queue.
 * A "text" is the bytes of one call of `write`, usually a log line.
 */
export class Output {
  /**
   * Why the last write failed. Undefined if it succeeded, or was only refused because the reader is behind (EAGAIN).
   */
  error: string | undefined
  readonly sink: Sink
  private readonly beganToFail: ((waiting: readonly Uint8Array[]) => void) | undefined
  private readonly queue: QueuedText[] = []
  /** Whether a write or a retry is pending. When that ends, it goes on to write the rest of the queue. */
  private isBusy = false
  private isClosed = false
  private timer: NodeJS.Timeout | undefined
  private retryMs = 1

  /**
   * `beganToFail` is called when a working output begins to fail, and not again until it has recovered. It receives the
   * unwritten texts that were queued while the output worked, so that the caller can write them elsewhere.
   */
  constructor(sink: Sink, beganToFail?: (waiting: readonly Uint8Array[]) => void) {
    this.sink = sink
    this.beganToFail = beganToFail
  }

  /** Queues a text, and calls `written` once all of it has been written. */
  write(bytes: Uint8Array, written: () => void): void {
    this.queue.push({ bytes, written, isReported: this.error !== undefined })
    if (!this.isBusy) this.drain()
  }

  /**
   * Abandons the queue and closes the sink. Does nothing for standard output and error, whose sinks have no `close`.
   */
  async close(): Promise<void> {
    if (this.sink.close === undefined) return

    this.isClosed = true
    clearTimeout(this.timer)
    await this.sink.close()
  }

  /** Writes until the queue is empty, or until it has to wait for the sink or for a retry. */
  private drain(): void {
    this.isBusy = true

    for (let texts = this.nextBatch(); texts !== undefined; texts = this.nextBatch()) {
      try {
        const written = this.sink.write(texts)
        // A sink that writes in the background returns a promise instead of the number of bytes.
        if (typeof written !== 'number') {
          void this.continueAfter(written)
          return
        }
        this.advance(written)
      } catch (error) {
        this.retryLater(error)
        return
      }
    }

    this.isBusy = false
  }

  /**
   * Removes the fully written texts and calls their callbacks. Returns the next ones, or undefined if there is no work.
   */
  private nextBatch(): Texts | undefined {
    while (this.queue[0]?.bytes.length === 0) this.queue.shift()?.written()

    const [first, ...others] = this.queue.slice(0, batchMax).map(({ bytes }) => bytes)
    return first === undefined || this.isClosed ? undefined : [first, ...others]
  }

  /** Waits for a background write, and then continues with the queue. */
  private async continueAfter(writing: Promise<number>): Promise<void> {
    const stalled = (): void => this.fail(`a write has not finished in ${stalledMs / 1000} s`)
    const watchdog = setTimeout(stalled, stalledMs).unref()

    try {
      this.advance(await writing)
    } catch (error) {
      this.retryLater(error)
      return
    } finally {
      clearTimeout(watchdog)
    }

    this.drain()
  }

  /** Removes the bytes that were written from the front of the queue. */
  private advance(written: number): void {
    this.error = undefined
    this.retryMs = 1

    let remaining = written
    for (const text of this.queue) {
      if (remaining === 0) break
      const taken = Math.min(remaining, text.bytes.length)
      text.bytes = text.bytes.subarray(taken)
      remaining -= taken
    }
  }

  private retryLater(error: unknown): void {
    if (this.isClosed) return

    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') this.error = undefined
    else this.fail(messageOf(error))

    this.timer = setTimeout(() => this.drain(), this.retryMs).unref()
    this.retryMs = Math.min(2 * this.retryMs, longestRetryMs)
  }

  private fail(why: string): void {
    const wasFailing = this.error !== undefined
    this.error = why
    if (wasFailing) return

    const unreported = this.queue.filter(({ isReported }) => !isReported)
    for (const text of unreported) text.isReported = true
    this.beganToFail?.(unreported.map(({ bytes }) => bytes))
  }
}
