import type { Output } from './output.ts'

const waitingBytesMax = 1024 * 1024

/** Limits the log lines that wait for one destination. At the limit, lines are dropped until the reader catches up. */
export class LogQueue {
  /** The lines that all queues of this process have dropped. */
  static dropped = 0
  readonly output: Output
  private waitingBytes = 0
  /** The lines dropped since the last one that was queued. They are reported once the queue is empty. */
  private gap = 0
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
    this.output.write(bytes, () => this.written(bytes.length))
  }

  /** Resolves when the lines that are waiting now have been written, which may be never. */
  async flush(): Promise<void> {
    return new Promise((resolve) => this.output.write(new Uint8Array(0), resolve))
  }

  private written(bytes: number): void {
    const { gap } = this
    this.waitingBytes -= bytes
    if (gap === 0 || this.waitingBytes > 0) return

    this.gap = 0
    this.reportGap(gap)
  }
}
