import { CommandError } from '../../base/exit.ts'

/**
 * Awaits `work`, and returns a `CommandError` as a value instead of throwing it. Any other error is a bug, and is
 * thrown.
 *
 * A `CommandError` is an expected failure, such as an unreachable server. An ordinary command exits on one, but a pod
 * must keep running and try again later. That includes the subclass `UsageError`, for invalid settings: even those can
 * be temporary, as while a certificate file is being replaced.
 */
export async function attempt<Result>(work: Promise<Result>): Promise<Result | CommandError> {
  return work.catch((error: unknown) => {
    if (error instanceof CommandError) return error
    throw error
  })
}
