import { startTimeout } from 'synod/internal/runtime'

/** How long to wait for the outcome of an abandoned write. A write is normally committed or times out sooner. */
const abandonedMs = 10_000

/**
 * The writes whose clients have stopped waiting. Such a write may still be applied, so the audit log waits for its real
 * outcome. If that takes too long, or the log is closed first, it gives up and records the outcome as unknown.
 */
export class AbandonedWrites {
  /** The `giveUp` function of each write that is still waited for. */
  private readonly waiting = new Set<() => void>()

  /** Calls `giveUp` after a timeout. Returns a function that cancels this, to be called once the write is recorded. */
  waitFor(giveUp: () => void): () => void {
    const timer = startTimeout(giveUp, abandonedMs)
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
