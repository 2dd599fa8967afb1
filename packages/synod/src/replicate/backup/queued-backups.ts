import { resolve, sep } from 'node:path'
import { OneAtATime, withResolvers } from '../../runtime/index.ts'
import { abortable } from '../base/abort.ts'
import { writeBackup } from './backup-file.ts'

/** One queue serves all members of a process, because their file operations share one thread pool (libuv's). */
const queue = new OneAtATime()

/**
 * Returns a version of `writeBackup`, with the same parameters, that is safe to use in a running member.
 *
 * A backup may go to a network mount that hangs, and each such backup then blocks one thread of the pool. If a program
 * kept starting them, no thread would be left to sync the member's journal. Backups are therefore written one at a
 * time. A backup inside the data directory is on the journal's own disk, and skips the queue.
 */
export function queuedBackups(dataDirectory: string): typeof writeBackup {
  const dataDirectoryPrefix = resolve(dataDirectory) + sep

  return async (file, open, signal, approve) => {
    if (resolve(file).startsWith(dataDirectoryPrefix)) return writeBackup(file, open, signal, approve)

    // Queue a placeholder instead of the backup itself, so that an abort can end the wait at once. The placeholder
    // announces this backup's turn, and then keeps the queue occupied until the backup has ended.
    const turnHasCome = withResolvers<void>()
    const backupHasEnded = withResolvers<void>()
    void queue.run(async () => {
      turnHasCome.resolve()
      await backupHasEnded.promise
    })

    try {
      await abortable(turnHasCome.promise, signal)
      signal?.throwIfAborted()
      await writeBackup(file, open, signal, approve)
    } finally {
      backupHasEnded.resolve()
    }
  }
}
