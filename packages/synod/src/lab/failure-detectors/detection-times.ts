import type { Milliseconds } from '../../core/index.ts'

/**
 * Collects the times that failure detectors take to suspect a crashed process. A `pair` names the suspecting process
 * and the crashed one.
 *
 * Only a _final_ suspicion counts, which is one that is not withdrawn while the process is down. For example, b crashes
 * at 1000. If a suspects it at 1300, withdraws that at 1400, and suspects it again at 1900, the time is 900.
 */
export class DetectionTimes {
  /** The times for processes that are still down. Their suspicions may yet be withdrawn. */
  private readonly provisional = new Map<string, Milliseconds>()
  private readonly final: Milliseconds[] = []

  suspected(pair: string, timeSinceCrash: Milliseconds): void {
    this.provisional.set(pair, timeSinceCrash)
  }

  withdrawn(pair: string): void {
    this.provisional.delete(pair)
  }

  /** Called when the crashed process restarts. If it is still suspected, that suspicion was final. */
  restarted(pair: string): void {
    const time = this.provisional.get(pair)
    if (time !== undefined) this.final.push(time)
    this.provisional.delete(pair)
  }

  /** Returns the times at the end of a run, when the suspicions of processes that are still down count as final. */
  all(): Milliseconds[] {
    return [...this.final, ...this.provisional.values()]
  }
}
