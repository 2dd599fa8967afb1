import { DiskError, type DiskErrorCode } from '../../core/index.ts'
import { systemFailure } from '../system-error.ts'

/** The system errors that a member treats specially. All others become `io`. */
const codes: Readonly<Record<string, DiskErrorCode>> = {
  ENOSPC: 'no-space',
  EDQUOT: 'no-space',
  EMFILE: 'no-descriptor',
  ENFILE: 'no-descriptor',
  ENOENT: 'not-found',
}

/** Wraps an error from the file system. The message names the operation and the file, and the code classifies it. */
export function diskError(cause: unknown, operation: string, path: string): DiskError {
  const { code, message } = systemFailure(cause)
  return new DiskError(codes[code ?? ''] ?? 'io', `cannot ${operation} ${path}: ${message}`, cause)
}

/** Describes a failed read. Every file system returns EIO if a sector is unreadable or fails its checksum. */
export function readError(cause: unknown, offset: number, path: string): DiskError {
  const operation = `read at offset ${offset} of`
  const { code, message } = systemFailure(cause)
  if (code === 'EIO') return new DiskError('unreadable', `cannot ${operation} ${path}: ${message}`, cause)
  return diskError(cause, operation, path)
}
