import { present } from '../../core/index.ts'

/** The pause after an effect's first failure, its second, and so on. Further failures get the last pause. */
const pausesMs = [1000, 2000, 4000, 8000, 16_000, 32_000, 60_000]

/**
 * Decides when the leader tries a failed effect again. An effect is an action in the outside world, such as sending an
 * email, that a command has requested and the leader carries out. Effects are known here only by their IDs. Each
 * further failure of an effect makes its pause longer.
 */
export class RetrySchedule {
  /** How often each effect has failed. */
  private readonly failureCounts = new Map<number, number>()
  /**
   * One queue for each length of pause. `retryTimes` maps an effect's ID to the time of its retry. All effects in a
   * queue wait equally long, so its first entry is always the next one that is due.
   */
  private readonly pauseQueues = pausesMs.map((pause) => ({ pause, retryTimes: new Map<number, number>() }))

  /** For each length of pause, when the next retry is due, or Infinity if no effect has that pause. */
  get nextTimes(): number[] {
    return this.pauseQueues.map(({ retryTimes }) => retryTimes.values().next().value ?? Infinity)
  }

  hasFailed(id: number): boolean {
    return this.failureCounts.has(id)
  }

  /** Schedules the retry of an effect that has just failed. Returns how often it has failed so far. */
  addFailure(id: number, now: number): number {
    const failures = (this.failureCounts.get(id) ?? 0) + 1
    this.failureCounts.set(id, failures)

    const queueIndex = Math.min(failures, pausesMs.length) - 1
    const { pause, retryTimes } = present(this.pauseQueues[queueIndex], 'each pause has a queue')
    retryTimes.set(id, now + pause)
    return failures
  }

  /** Takes an effect whose pause has ended, if there is one. */
  takeDue(now: number): number | undefined {
    for (const { retryTimes } of this.pauseQueues) {
      if (retryTimes.size === 0) continue
      const [earliest] = retryTimes
      const [id, retryAt] = present(earliest, 'the map is not empty')
      if (retryAt > now) continue

      retryTimes.delete(id)
      return id
    }
    return undefined
  }

  /** Forgets the failures of an effect that is done. */
  forget(id: number): void {
    this.failureCounts.delete(id)
  }

  clear(): void {
    for (const { retryTimes } of this.pauseQueues) retryTimes.clear()
    this.failureCounts.clear()
  }
}
