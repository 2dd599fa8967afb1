import { CommandError } from '../base/exit.ts'

/** A file that cannot be restored. The message names the file and says what to do. */
export class SnapshotUnusable extends CommandError {
  override readonly name = 'SnapshotUnusable'
}
