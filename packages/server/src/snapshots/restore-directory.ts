import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import type { DiskError } from 'synod/internal/core'
import { createDirectory, lockDirectory, NodeDisk, StartFailed } from 'synod/internal/runtime'
import { CommandError, exitCodes } from '../base/exit.ts'
import { filesIn, markRestored, markRestoring, restoringFile } from './directory-markers.ts'
import { writeRestoredFiles, type RestoredDirectory } from './restored-files.ts'

/** Marks an empty directory, so that no member starts there until `restoreDirectory` has filled it. */
export async function reserveDirectory(directory: string): Promise<void> {
  await inEmptyDirectory(directory, async () => markRestoring(directory))
}

/**
 * Creates an initial member's data directory with the given state. Throws a `CommandError` if it is not empty. After a
 * failure, or if `isInterrupted` returns true, only the marker of an unfinished restore is left.
 */
export async function restoreDirectory(
  restored: RestoredDirectory,
  isInterrupted: () => boolean = () => false,
): Promise<void> {
  await inEmptyDirectory(restored.directory, async () => fillDirectory(restored, isInterrupted))
}

async function inEmptyDirectory(directory: string, write: () => Promise<void>): Promise<void> {
  try {
    mustBeEmpty(directory)
    createDirectory(directory)

    const lock = await lockDirectory(directory)
    try {
      // Another process may have written here before the lock was taken, and its files must not be removed.
      mustBeEmpty(directory)
      await write()
    } finally {
      lock.release()
    }
  } catch (error) {
    // A directory that cannot be created, locked or written is the operator's problem, and needs no stack trace.
    if (error instanceof StartFailed || (isError(error) && 'syscall' in error))
      throw new CommandError(`--data-dir: ${error.message}`)
    throw error
  }
}

/** Writes the member's files. A marker file shows meanwhile that the directory is incomplete. */
async function fillDirectory(restored: RestoredDirectory, isInterrupted: () => boolean): Promise<void> {
  const { directory } = restored
  try {
    markRestoring(directory)
    // The disk runs each of its callbacks through the given function. A running member needs that hook, but we do not.
    const disk = new NodeDisk(directory, (call) => call())
    try {
      const error = await new Promise<DiskError | undefined>((done) => writeRestoredFiles(restored, disk, done))
      if (error !== undefined) throw new CommandError(`--data-dir ${directory}: ${error.message}. Nothing was restored`)
    } finally {
      await disk.close()
    }

    if (isInterrupted())
      throw new CommandError(`interrupted: nothing was restored into ${directory}`, exitCodes.interrupted)
    markRestored(directory)
  } catch (error) {
    for (const name of dataFilesIn(directory)) rmSync(join(directory, name), { force: true })
    throw error
  }
}

function dataFilesIn(directory: string): string[] {
  return filesIn(directory).filter((name) => name !== restoringFile)
}

function mustBeEmpty(directory: string): void {
  const names = dataFilesIn(directory)
  if (names.length === 0) return

  const namedMax = 3
  const listed = names.slice(0, namedMax).join(', ')
  const more = names.length > namedMax ? ' …' : ''
  throw new CommandError(
    `--data-dir ${directory} has data (${listed}${more}): ` +
      'a restore needs an empty directory. Choose another one, or move this one away',
  )
}
