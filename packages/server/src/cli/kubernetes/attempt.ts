import { CommandError } from '../../base/exit.ts'

/**
 * Resolves with the result of `work`, or with its `CommandError` instead of rejecting, so that a pod can try again
 * later. Even a `UsageError` may be temporary, as when a certificate file is being replaced, and must not stop a
 * member.
 */
export async function attempt<Result>(work: Promise<Result>): Promise<Result | CommandError> {
  return work.catch((error: unknown) => {
    if (error instanceof CommandError) return error
    throw error
  })
}
