import { createContext, Script } from 'node:vm'

// Only `node:vm` can stop synchronous code after a timeout. So we put our function into a context as `run`, and execute
// a script that does nothing but call it.
const context = createContext({})
const script = new Script('run()')

interface TimeLimit {
  /** In milliseconds. */
  readonly timeout: number
  /** Whether Ctrl-C stops the code too. The error then has the code `ERR_SCRIPT_EXECUTION_INTERRUPTED`. */
  readonly breakOnSigint?: boolean
}

/**
 * Runs synchronous code, and returns its result, or undefined if it was stopped at the limit. Code that is stopped does
 * not run its `finally` blocks.
 */
export function runWithTimeLimit<Result>(limit: TimeLimit, run: () => Result): { result: Result } | undefined {
  try {
    context['run'] = run
    const result = script.runInContext(context, limit) as Result
    return { result }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return undefined
    throw error
  }
}
