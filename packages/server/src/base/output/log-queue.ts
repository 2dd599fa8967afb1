import type { Output } from './output.ts'

const waitingBytesMax = 1024 * 1024

/**
 * Limits the log lines that wait for a slow destination. Once the limit is reached, every new line is dropped until all
 * waiting lines have been written. The log then has one gap, whose size is reported, instead of many small ones.
 */
export class LogQueue {
  /** The lines that all queues of this process have dropped. */
  static dropped = 0
  readonly output: Output
  private waitingBytes = 0
  /** The number of lines in the current gap, or 0 if no lines are being dropped. */
  private gap = 0
  /** Receives the number of dropped lines, once the queue is empty again. */
  private readonly reportGap: (lines: number) => void

  constructor(output: Output, reportGap: (lines: number) => void) {
    this.output = output
    this.reportGap = reportGap
  }

  write(line: string): void {
    if (this.gap > 0 || this.waitingBytes >= waitingBytesMax) {
      this.gap++
      LogQueue.dropped++
      return
    }

    const bytes = Buffer.from(line)
    this.waitingBytes += bytes.length
    this.output.write(bytes, () => this.onWritten(bytes.length))
  }

  /** Resolves when the lines that are waiting now have been written, which may be never. */
  async flush(): Promise<void> {
    // The output completes writes in order, so this empty write completes after all the lines before it.
    return new Promise((resolve) => this.output.write(new Uint8Array(0), resolve))
  }

  private onWritten(bytes: number): void {
    const { gap } = this
    this.waitingBytes -= bytes
    if (gap === 0 || this.waitingBytes > 0) return

    this.gap = 0
    this.reportGap(gap)
  }
}
