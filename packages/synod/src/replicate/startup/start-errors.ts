import { isError } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import { DirectoryUnusable } from '../../member/index.ts'
import { HaltedAtStart, StartFailed } from '../../runtime/index.ts'
import { withManualPage } from '../base/manual.ts'

// A failed start throws an error with a `code`, whose message names the page of the manual that explains the code. The
// exceptions are the `TypeError` for a wrong option, and the reason of an aborted signal.

/** Rethrows an error of the startup. Callers look at `error.code`, so an error code that is nested is copied there. */
export function throwWithCode(error: unknown): never {
  if (error instanceof HaltedAtStart) throw withCode(error, error.halt.code)
  if (error instanceof StartFailed) throw withCode(error, error.detail.code)
  if (error instanceof StorageFailure) throw withCode(error, error.code)
  if (error instanceof DirectoryUnusable) {
    // Without a cause, the file is intact, but from another release.
    throw withCode(error, error.cause === undefined ? 'incompatible' : 'corrupt')
  }
  throw error
}

/** Runs a step that fills a new directory. An error that has no code of its own gets `code`. */
export async function failingWithCode<Result>(
  code: 'archive' | 'import',
  signal: AbortSignal | undefined,
  step: () => Promise<Result>,
): Promise<Result> {
  try {
    return await step()
  } catch (error) {
    if (!isError(error) || error.name === 'TypeError' || signal?.aborted === true) throw error

    throw withCode(error, 'code' in error ? error.code : code)
  }
}

/** Changes the error in place, so that it keeps its class. */
function withCode(error: Error, code: unknown): Error {
  const message = withManualPage(error.message)
  // An uncaught error prints only its stack, which has a copy of the message.
  const stack = error.stack?.replace(error.message, () => message)

  return Object.assign(error, { code, message, stack })
}
