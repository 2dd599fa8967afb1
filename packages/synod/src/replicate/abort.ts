import { isError, Rejected, Unknown, type Failure } from '../core/index.ts'
import { withResolvers } from '../platform/with-resolvers.ts'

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
 * Returns the result of `work`, or `Rejected` if the signal is aborted first. The work itself is not canceled, so use
 * this only for work that changes nothing, such as a read. For such work, `Rejected` is true even after it was sent.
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
  // `allSettled` wraps the work's outcome in an array, so an error here can only stand for the abort.
  const outcome = await abortable(Promise.allSettled([work]), signal)
  if (isError(outcome)) throw outcome
  return work
}
