import { isError } from '../core/index.ts'

/** The details of an error that Node.js threw or passed on. */
export interface SystemFailure {
  /** The system's name for it, such as ENOSPC. */
  readonly code: string | undefined
  readonly message: string
}

/**
 * Extracts the code and the message of anything that was thrown. A failed connection to a name with several addresses
 * has no message, so its code is used.
 */
export function systemFailure(error: unknown): SystemFailure {
  if (!isError(error)) return { code: undefined, message: String(error) }

  const code = 'code' in error && typeof error.code === 'string' ? error.code : undefined
  if (error.message === '') return { code, message: code ?? error.name }
  return { code, message: error.message }
}
