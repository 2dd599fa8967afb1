import { setImmediate } from 'node:timers/promises'
import { createContext, Script } from 'node:vm'
import { forbidNondeterminism } from '../nondeterminism.ts'
import { Misuse } from './monitored-node.ts'

/** Ctrl-C stopped a check. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted'
}

/**
 * Finds an endless loop in a student's code. It numbers the calls of that code in a run. Runs are deterministic, so
 * `watched` can repeat one that hangs, with a watchdog that throws in place of the call that never returned.
 */
export class Watchdog {
  /** The number of the call in progress. If a run is stopped from outside, it tells where. Undefined between calls. */
  current: number | undefined
  private calls = 0
  /** The number of the call that is known to be endless. */
  private readonly endless: number | undefined

  constructor(endless?: number) {
    this.endless = endless
  }

  /** Whether an earlier repetition of the run has found an endless loop. */
  get hasFired(): boolean {
    return this.endless !== undefined
  }

  beginRun(): void {
    this.calls = 0
  }

  /** Runs the student's code. Calls may be nested. */
  call<Result>(run: () => Result): Result {
    const outer = this.current
    this.current = ++this.calls
    if (this.current === this.endless) throw new Misuse('never returns: look for an endless loop')

    const result = run()
    this.current = outer
    return result
  }
}

/**
 * Executes a deterministic run, and repeats it with twice the time whenever it takes too long. A slow machine then gets
 * further, whereas an endless loop stops in the same call again. That call throws in the last repetition.
 */
export async function watched<Result>(run: (watchdog: Watchdog) => Result): Promise<Result> {
  let stoppedIn: number | undefined
  let endless: number | undefined

  // `limit` is in milliseconds.
  for (let limit = 1000; ; limit *= 2) {
    const watchdog = new Watchdog(endless)
    const finished = await within(limit, () => run(watchdog))
    if (finished !== undefined) return finished.result

    // The run was stopped. If that happened in the same call as last time, this call is taken to be endless.
    if (watchdog.current === stoppedIn) endless ??= stoppedIn
    stoppedIn = watchdog.current
  }
}

// A `vm` script is the only way to stop synchronous code after a timeout.
const context = createContext({})
const script = new Script('run()')

/**
 * Runs synchronous code, in which `Math.random` and real timers throw. Resolves with its result, or with undefined if
 * it was stopped after `timeout` ms. Rejects with `Interrupted` after Ctrl-C.
 */
export async function within<Result>(timeout: number, run: () => Result): Promise<{ result: Result } | undefined> {
  // Lets buffered output through.
  await setImmediate()

  const restore = forbidNondeterminism((what) => new Misuse(what))
  try {
    context['run'] = run
    const result = script.runInContext(context, { timeout, breakOnSigint: true }) as Result
    return { result }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return undefined
    if (code === 'ERR_SCRIPT_EXECUTION_INTERRUPTED') throw new Interrupted()
    throw error
  } finally {
    restore()
  }
}
