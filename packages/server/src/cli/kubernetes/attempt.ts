import { CommandError } from '../../base/exit.ts'

/**
 * Resolves with the `CommandError` instead of rejecting. Even a `UsageError` may pass, such as a certificate file that
 * is being replaced, and must not stop a running member.
 */
export async function attempt<Result>(work: Promise<Result>): Promise<Result | CommandError> {
  return work.catch((error: unknown) => {
    if (error instanceof CommandError) return error
    throw error
  })
}
