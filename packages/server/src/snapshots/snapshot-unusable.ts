import { isError } from 'synod/internal/core'
import { CommandError, messageOf } from '../base/exit.ts'

/** A file that cannot be restored. The message names the file and says what to do. */
export class SnapshotUnusable extends CommandError {
  override readonly name = 'SnapshotUnusable'
}

/**
 * Runs `read`, and turns an error of the file system into `SnapshotUnusable`. Such errors are to be expected, because
 * only etcd's user may read its files.
 */
export function withReadErrors<Result>(path: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    if (!(isError(error) && 'syscall' in error)) throw error
    throw new SnapshotUnusable(`${path} cannot be read: ${messageOf(error)}`)
  }
}
