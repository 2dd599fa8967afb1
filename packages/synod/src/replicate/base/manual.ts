import { Rejected, Unknown } from '../../core/index.ts'
import type { MemberOptions } from '../../member/index.ts'
import { isFailure } from './failures.ts'

/** The pages and options that a member's errors name. */
export const libraryManual: NonNullable<MemberOptions['manual']> = {
  disasterRecovery: 'docs/replicate/troubleshooting.md#disaster-recovery-from-one-directory',
  restoredVolumes: 'docs/replicate/troubleshooting.md#restore-all-volumes',
  forks: 'docs/replicate/troubleshooting.md#if-the-history-has-forked',
  haltedMember: 'docs/replicate/troubleshooting.md#when-a-member-stops',
  restoreSetting: "`acceptRevertedMajority: 'NAME'`",
  peersSetting: '`members`',
  identitySettings: '`data`, `node` and `members`',
}

/** Explains the errors of single calls. */
const callErrorPage = 'docs/replicate/errors.md#codes'

/** Adds a page to a message, unless that names one. The default page explains halts and failed starts. */
export function withManualPage(message: string, page: string = libraryManual.haltedMember): string {
  return message.includes('docs/replicate/') ? message : `${message} (${page})`
}

/**
 * With these codes, the message comes from the application's code, its schema, or another client that it has called.
 * Programs show such messages to their own users.
 */
const foreignCodes: ReadonlySet<string> = new Set(['thrown', 'invalid', 'rpc'])

/**
 * Returns the error that the program gets for a failed call. It is a copy, because a stopped member fails all calls
 * with the same object, including those of other interfaces, which have their own pages.
 */
export function withCallErrorPage(error: unknown): unknown {
  if (!isFailure(error) || foreignCodes.has(error.detail.code)) return error

  // The function that is passed to `read` may throw the application's own subclass, which a copy would lose.
  if (error.constructor !== Rejected && error.constructor !== Unknown) return error

  const message = withManualPage(error.message, callErrorPage)
  return error instanceof Rejected
    ? new Rejected(message, error.detail, error.cause)
    : new Unknown(message, error.detail, error.cause)
}

/** Waits for a call, and converts its error with `withCallErrorPage`. */
export async function namingErrorPage<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call
  } catch (error) {
    throw withCallErrorPage(error)
  }
}
