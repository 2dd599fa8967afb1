import { setImmediate } from 'node:timers/promises'
import { forbidNondeterminism } from '../nondeterminism.ts'
import { runWithTimeLimit } from '../time-limit.ts'
import { Misuse } from './misuse.ts'

/** Ctrl-C stopped a check. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted'
}

// A student's code may contain an endless loop. We want to report that like any other mistake, with the events that
// led up to it. But a run that is stopped from outside leaves no report. The solution relies on runs being
// deterministic:
//
// 1. A `Watchdog` numbers all calls of the student's code in a run.
// 2. If the run takes too long, it is stopped, and repeated with twice the time. A run that was merely slow gets
//    further.
// 3. If it is stopped in the same call twice in a row, that call is taken to be endless.
// 4. The run is repeated once more, and the watchdog throws instead of making that call. This gives a normal report.

export class Watchdog {
  /** The number of the call in progress, or undefined between calls. After a stop, it tells where the run was. */
  currentCall: number | undefined
  private calls = 0
  /** The number of the call that is known to be endless. */
  private readonly endlessCall: number | undefined

  constructor(endlessCall?: number) {
    this.endlessCall = endlessCall
  }

  /** Whether an earlier repetition of the run has found an endless loop. */
  get hasFoundEndlessLoop(): boolean {
    return this.endlessCall !== undefined
  }

  /** Call this at the start of each run. If the watchdog has already served a run, the numbering starts over. */
  beginRun(): void {
    this.calls = 0
  }

  /** Runs the student's code. Calls may be nested. */
  call<Result>(run: () => Result): Result {
    const outer = this.currentCall
    this.calls++
    this.currentCall = this.calls
    if (this.currentCall === this.endlessCall) throw new Misuse('never returns: look for an endless loop')

    const result = run()
    this.currentCall = outer
    return result
  }
}

/** Executes a deterministic run, and repeats it as described above until it finishes. */
export async function watched<Result>(run: (watchdog: Watchdog) => Result): Promise<Result> {
  let lastStoppedCall: number | undefined
  let endlessCall: number | undefined

  for (let limitMs = 1000; ; limitMs *= 2) {
    const watchdog = new Watchdog(endlessCall)
    const finished = await within(limitMs, () => run(watchdog))
    if (finished !== undefined) return finished.result

    // `stoppedCall` is undefined if the run was stopped outside of the student's code.
    const stoppedCall = watchdog.currentCall
    const isStuck = stoppedCall !== undefined && stoppedCall === lastStoppedCall
    if (isStuck) endlessCall ??= stoppedCall
    lastStoppedCall = stoppedCall
  }
}

/**
 * Runs synchronous code, in which `Math.random` and real timers throw. Resolves with its result, or with undefined if
 * it was stopped after `timeout` ms. Rejects with `Interrupted` after Ctrl-C.
 */
export async function within<Result>(timeout: number, run: () => Result): Promise<{ result: Result } | undefined> {
  // The code below blocks the event loop, so first let any buffered output be written.
  await setImmediate()

  const restore = forbidNondeterminism((what) => new Misuse(what))
  try {
    return runWithTimeLimit({ timeout, breakOnSigint: true }, run)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ERR_SCRIPT_EXECUTION_INTERRUPTED') throw new Interrupted()
    throw error
  } finally {
    restore()
  }
}
