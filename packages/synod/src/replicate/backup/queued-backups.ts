import { resolve, sep } from 'node:path'
import { OneAtATime, withResolvers } from '../../runtime/index.ts'
import { abortable } from '../abort.ts'
import { writeBackup } from './backup-file.ts'

/** One queue serves all members of a process, because their file operations share one thread pool (libuv's). */
const queue = new OneAtATime()

/**
 * Returns `writeBackup` for a running member. Backups outside its data directory are written one at a time. Otherwise a
 * program that keeps starting backups on a mount that hangs would take the threads that the journal's syncs need.
 */
export function queuedBackups(dataDirectory: string): typeof writeBackup {
  const ownPrefix = resolve(dataDirectory) + sep

  return async (file, open, signal, approve) => {
    if (resolve(file).startsWith(ownPrefix)) return writeBackup(file, open, signal, approve)

    // Hold the queue from this backup's turn until it has ended, or has been aborted while waiting.
    const turn = withResolvers<void>()
    const ended = withResolvers<void>()
    void queue.run(async () => {
      turn.resolve()
      await ended.promise
    })

    try {
      await abortable(turn.promise, signal)
      signal?.throwIfAborted()
      await writeBackup(file, open, signal, approve)
    } finally {
      ended.resolve()
    }
  }
}
