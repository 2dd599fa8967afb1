/**
 * Applies a caller's `AbortSignal` to a call. An aborted call fails in one of two ways: with `Rejected` if it certainly
 * had no effect, and with `Unknown` if it may have had one.
 *
 * @module
 */
import { isError, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { withResolvers } from '../../platform/with-resolvers.ts'

/** The error for a call that was aborted before anything was sent. */
export function abortedBefore(signal: AbortSignal): Rejected {
  return new Rejected('the signal was aborted before the operation was sent', { code: 'aborted' }, signal.reason)
}

/** The error for a call that was aborted while its operation was in flight. */
export function abortedMeanwhile(signal: AbortSignal): Unknown {
  return new Unknown(
    'the signal was aborted: the operation may have been applied, or may still be',
    { code: 'aborted' },
    signal.reason,
  )
}

/**
 * Returns the result of `work`, or returns a `Rejected` if the signal is aborted first. The work itself is not
 * canceled, so use this only for work that changes nothing, such as a read. Such work has no effect even if it was
 * already sent, which is why an abort at any time is reported as `abortedBefore`.
 */
export async function abortable<Result>(
  work: Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result | Failure> {
  if (signal === undefined) return work
  if (signal.aborted) return abortedBefore(signal)

  const aborted = withResolvers<Failure>()
  const abort = (): void => aborted.resolve(abortedBefore(signal))
  signal.addEventListener('abort', abort, { once: true })

  try {
    return await Promise.race([work, aborted.promise])
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

/** Like `abortable`, but throws `Rejected` instead of returning it. An error of the work is thrown too. */
export async function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  // The work's own result might be an error object. `allSettled` wraps it in an array, so that an error here can only
  // stand for the abort.
  const outcome = await abortable(Promise.allSettled([work]), signal)
  if (isError(outcome)) throw outcome

  // The work has settled, so this passes on its result or its error.
  return work
}
