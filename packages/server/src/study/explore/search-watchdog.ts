import { NotExplorable } from 'synod/internal/lab'
import { runWithTimeLimit } from '../time-limit.ts'

// A user's protocol may contain an endless loop, which would block the thread that also handles Ctrl-C. So each batch
// of states has a time limit. A search that is stopped there cannot be continued, but it is deterministic, and can be
// repeated with twice the limit. One that was merely slow then gets further. If it is stopped in the same call of the
// user's code again, that call is taken to be endless.

/** An ordinary batch takes a fraction of a second. */
const firstLimitMs = 4000

/** A batch has reached its time limit, and the search must begin again. The message names the code that ran. */
export class BatchStopped extends Error {
  override readonly name = 'BatchStopped'
}

interface Call {
  /** The calls of one search are numbered from 1. */
  readonly number: number
  /** Such as `the handler timeout of node a`. */
  readonly name: string
}

/** Watches one attempt at a search. */
export class SearchWatchdog {
  private readonly limitMs: number
  /** The call in which the previous attempt was stopped, if any. */
  private readonly suspect: Call | undefined
  private callCount = 0
  /** The call in progress. After a stop, it tells where the search was. */
  private currentCall: Call | undefined

  constructor(previous?: SearchWatchdog) {
    this.limitMs = previous === undefined ? firstLimitMs : 2 * previous.limitMs
    this.suspect = previous?.currentCall
  }

  /** Whether an earlier attempt has reached its limit. */
  get isRepetition(): boolean {
    return this.limitMs > firstLimitMs
  }

  /** Runs one call of the user's code. */
  readonly guard = <Result>(name: string, run: () => Result): Result => {
    this.callCount++
    this.currentCall = { number: this.callCount, name }
    try {
      return run()
    } finally {
      // A stop skips this block.
      this.currentCall = undefined
    }
  }

  /** Runs one batch. Throws `BatchStopped` at the time limit, or `NotExplorable` once the loop is confirmed. */
  limit<Result>(runBatch: () => Result): Result {
    const finished = runWithTimeLimit({ timeout: this.limitMs }, runBatch)
    if (finished !== undefined) return finished.result

    const { currentCall, suspect } = this
    const isStuck = currentCall !== undefined && currentCall.number === suspect?.number
    if (isStuck) throw new NotExplorable(`${currentCall.name} never returns: look for an endless loop`)
    throw new BatchStopped(currentCall?.name ?? 'the protocol')
  }
}

/** Makes attempts at a search, each with a new watchdog, until one is not stopped. */
export async function withWatchdog<Result>(attempt: (watchdog: SearchWatchdog) => Promise<Result>): Promise<Result> {
  for (let watchdog = new SearchWatchdog(); ; watchdog = new SearchWatchdog(watchdog)) {
    try {
      return await attempt(watchdog)
    } catch (error) {
      if (!(error instanceof BatchStopped)) throw error
    }
  }
}
