import { startTimeout } from 'synod/internal/runtime'

/** The outcome of an abandoned write is awaited for this much longer than the member's request timeout. */
const marginMs = 3000

/**
 * The writes whose clients have stopped waiting. Such a write may still be applied, so the audit log waits for its real
 * outcome. If that takes too long, or the log is closed first, it gives up and records the outcome as unknown.
 */
export class AbandonedWrites {
  /** The `giveUp` function of each write that is still waited for. */
  private readonly waiting = new Set<() => void>()
  private readonly timeoutMs: number

  /** A write is normally committed or times out within `requestTimeoutMs`. */
  constructor(requestTimeoutMs: number) {
    this.timeoutMs = requestTimeoutMs + marginMs
  }

  /** Calls `giveUp` after a timeout. Returns a function that cancels this, to be called once the write is recorded. */
  waitFor(giveUp: () => void): () => void {
    const timer = startTimeout(giveUp, this.timeoutMs)
    this.waiting.add(giveUp)

    return () => {
      this.waiting.delete(giveUp)
      clearTimeout(timer)
    }
  }

  giveUpAll(): void {
    for (const giveUp of this.waiting) giveUp()
  }
}
