import { Code, withResolvers } from 'synod/internal/grpc'
import { Rejected } from '../errors.ts'

/** The error for an aborted call that certainly had no effect. */
export function abortedCall({ reason }: AbortSignal): Rejected {
  return new Rejected('the call was aborted', Code.cancelled, { cause: reason })
}

/** Waits for `work`, which must be safe to abandon. Rejects as soon as the signal is aborted. */
export async function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (signal === undefined) return work

  const aborted = withResolvers<never>()
  const abort = (): void => aborted.reject(abortedCall(signal))
  if (signal.aborted) abort()
  signal.addEventListener('abort', abort)

  try {
    return await Promise.race([work, aborted.promise])
  } finally {
    signal.removeEventListener('abort', abort)
  }
}
