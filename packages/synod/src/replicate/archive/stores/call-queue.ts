import { withResolvers } from '../../../platform/index.ts'

/**
 * Runs calls to a file system one at a time.
 *
 * A call to a network mount that hangs cannot be canceled, and occupies one of Node.js's four I/O threads. The member's
 * journal needs those threads too, so an archive must never occupy more than one.
 */
export class CallQueue {
  private readonly waiting = new Set<() => Promise<void>>()
  private isRunning = false

  /**
   * Runs `call` after the earlier calls have ended. If the signal is aborted, this throws its reason at once. A call
   * that has not started is then dropped, and one that has started keeps its place until it ends.
   */
  async run<Result>(call: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    signal?.throwIfAborted()

    const { promise, resolve, reject } = withResolvers<Result>()
    const start = (): Promise<void> => call().then(resolve, reject)
    const abort = (): void => {
      this.waiting.delete(start)
      reject(signal?.reason)
    }

    signal?.addEventListener('abort', abort)
    this.waiting.add(start)
    if (!this.isRunning) void this.drain()

    try {
      return await promise
    } finally {
      signal?.removeEventListener('abort', abort)
    }
  }

  private async drain(): Promise<void> {
    this.isRunning = true

    // The iteration also reaches the calls that are added meanwhile.
    for (const start of this.waiting) {
      this.waiting.delete(start)
      await start()
    }
    this.isRunning = false
  }
}
