import { isError } from '../core/index.ts'

/** The details of an error that Node.js threw or passed on. */
export interface SystemFailure {
  /** The system's name for it, such as ENOSPC. */
  readonly code: string | undefined
  readonly message: string
}

/** The error of a name with several addresses has no message of its own, so its code is used. */
export function systemFailure(error: unknown): SystemFailure {
  if (!isError(error)) return { code: undefined, message: String(error) }
  const code = 'code' in error && typeof error.code === 'string' ? error.code : undefined
  return { code, message: error.message === '' ? (code ?? error.name) : error.message }
}
