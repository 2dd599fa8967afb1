import { Rejected } from '../../core/index.ts'

/**
 * A statement costs a multiple of its time until it is committed. The peers replay it, and its own member repeats it
 * whenever its draft was discarded.
 */
const repetitionsMax = 4

/**
 * One run of work that spans several transactions, such as a `setup`. Its program chooses each write from what it has
 * seen so far, so its jobs may run only on the state on which it began, or on one that its own runs have made. A run is
 * applied only to the state on which it was made. No write of the work is therefore applied after another member's,
 * whatever has become of the write lock.
 */
export class ExclusiveWork {
  /** How long the work may take, in milliseconds. Repetitions of its statements do not count. */
  readonly timeLimit: number
  deadline: number
  /** Once this is set, the work's remaining and later calls are ordinary ones. */
  isCompleted = false
  /** Once this is set, none of the work's jobs makes another attempt. */
  refusal: Rejected | undefined
  /** Whether another member's write has been applied. No attempt of this work can be applied after that. */
  isOvertaken = false
  /** Counts the program's calls and steps, to show whether it does anything. */
  activity = 0
  private readonly latestDeadline: number
  /** The stamps of the states on which the work may continue, from the oldest. */
  private readonly stamps = new Set<number>()

  /** `stamp` is that of the applied state. The member has no runs in flight. */
  constructor(timeLimit: number, stamp: number, now: number) {
    this.timeLimit = timeLimit
    this.deadline = now + timeLimit
    this.latestDeadline = this.deadline + repetitionsMax * timeLimit
    this.stamps.add(stamp)
  }

  noteActivity(): void {
    this.activity++
  }

  /** Allows time for the repetitions of statements that have just ended, unless they were too late themselves. */
  noteStatements(tookMs: number, now: number): void {
    if (now <= this.deadline) this.deadline = Math.min(this.deadline + repetitionsMax * tookMs, this.latestDeadline)
  }

  noteRun(stamp: number): void {
    this.stamps.add(stamp)
  }

  /** Called when the lock is given up. Work that has failed, or is still running, must not write after that. */
  end(): void {
    if (!this.isCompleted) this.refusal ??= new Rejected('`setup` has ended without success', { code: 'stopping' })
  }

  tooSlow(): Rejected {
    return new Rejected(`it took longer than ${this.timeLimit} ms`, { code: 'too-slow' })
  }

  /** Whether the work may continue on the state with this stamp. */
  hasSeen(stamp: number): boolean {
    return this.stamps.has(stamp)
  }

  /** Refuses the work's jobs from now on, unless the applied state, which has this stamp, is one of its own. */
  checkState(stamp: number): void {
    if (this.isOvertaken) return

    if (!this.hasSeen(stamp)) {
      this.isOvertaken = true
      this.refusal ??= new Rejected('`setup` has lost the write lock, and another member has written since', {
        code: 'conflict',
      })
      return
    }

    // A state never returns to an earlier stamp.
    for (const earlier of this.stamps) {
      if (earlier === stamp) break
      this.stamps.delete(earlier)
    }
  }
}
