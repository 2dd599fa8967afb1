import fs from 'node:fs'
import { join } from 'node:path'
import { isListedAsLocked, type LockAttempt, lockByOpening, lockWithFlock, lockWithSqlite } from './file-locks.ts'
import { StartFailed } from '../start-failed.ts'
import { systemFailure } from '../system-error.ts'

/** A lock on a directory. The kernel releases it when its process ends for any reason. */
export interface DirectoryLock {
  release(): void
}

/**
 * A holder that has no SQLite writes this notice into `.lock`. SQLite cannot open the text as a database, so it keeps
 * out the processes that lock with SQLite alone: those without the `flock` program, and 0.1.0 before build d088bcb2.
 */
const flockNotice = 'This directory is locked with flock on .lock-owner.\n'

/**
 * Makes this process the only one that works in `directory`, or throws `StartFailed`.
 *
 * A file with a process id would not do: it cannot tell a dead owner from a reused id, and two processes could both
 * take over a stale file. The kernel drops its locks with their process, and they work between containers that share a
 * volume. The owner's id is stored only for error messages.
 *
 * The lock is SQLite's lock on `.lock`. Node.js before 22.13 has no SQLite, and uses what the system offers instead: on
 * Linux an flock on `.lock-owner`, and elsewhere an exclusive open of `.lock`.
 *
 * This process must not open `.lock` in any other way: closing any descriptor of a file drops all fcntl locks on it.
 */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const path = join(directory, '.lock')
  const held: DirectoryLock[] = []
  const release = (): void => {
    for (const lock of held.splice(0).toReversed()) lock.release()
  }

  /** Keeps the lock and returns true, or returns false if this kind of lock is unavailable. Throws if it is busy. */
  const tryHold = (attempt: LockAttempt): boolean => {
    if (attempt === 'busy') throw inUse(directory)
    if (attempt === 'unavailable') return false
    held.push(attempt)
    return true
  }

  try {
    createPrivately(path)
    const ownerDescriptor = fs.openSync(ownerFile(directory), fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600)
    held.push({ release: () => fs.closeSync(ownerDescriptor) })

    // On Linux a process takes both locks if it can, because the next one may be able to take only one of them.
    const hasFlock = process.platform === 'linux' && tryHold(lockWithFlock(ownerDescriptor))
    if (hasFlock) removeStaleNotice(path)

    let isLocked = tryHold(lockWithSqlite(path))
    if (!isLocked) {
      // There is no SQLite. With the flock, it remains to exclude processes that use only SQLite's lock.
      const fallback = hasFlock ? keepSqliteOut(path, directory) : lockByOpening(path)
      isLocked = tryHold(fallback)
    }
    if (!isLocked)
      throw new Error(
        `Node.js ${process.versions.node} needs the flock program to lock a file. Install util-linux, or use Node.js 22.13 or newer`,
      )

    fs.ftruncateSync(ownerDescriptor)
    fs.writeSync(ownerDescriptor, `${process.pid}\n`)
    return { release }
  } catch (error) {
    release()
    if (error instanceof StartFailed) throw error
    throw new StartFailed(
      `cannot lock ${directory}: ${systemFailure(error).message}`,
      { code: 'directory', directory },
      error,
    )
  }
}

/**
 * Creates the file for its owner only, unless it exists. The flag `wx` never opens an existing file, so this cannot
 * drop a lock that this process already holds on it.
 */
function createPrivately(path: string): void {
  try {
    fs.closeSync(fs.openSync(path, 'wx', 0o600))
  } catch (error) {
    if (systemFailure(error).code !== 'EEXIST') throw error
  }
}

/** Removes a `flockNotice`, recognized by its size. The caller holds the flock, so whoever wrote it has ended. */
function removeStaleNotice(path: string): void {
  if (fs.statSync(path).size === flockNotice.length) fs.truncateSync(path)
}

/**
 * Writes `flockNotice` into `.lock`, unless another process has SQLite's lock. It checks again afterward, so that of
 * two processes that start at once, at least one sees the other. Releasing the returned lock removes the notice.
 */
function keepSqliteOut(path: string, directory: string): LockAttempt {
  const isLocked = (): boolean => isListedAsLocked(path, lockOwner(directory))
  if (isLocked()) return 'busy'

  fs.writeFileSync(path, flockNotice)
  // The notice is removed through a descriptor, because the directory may have been moved or removed by then.
  const descriptor = fs.openSync(path, 'r+')
  const release = (): void => {
    fs.ftruncateSync(descriptor)
    fs.closeSync(descriptor)
  }

  if (isLocked()) {
    release()
    return 'busy'
  }
  return { release }
}

function inUse(directory: string): StartFailed {
  const pid = lockOwner(directory)
  const who = pid === undefined ? 'another process' : `process ${pid}`
  const message = `${directory} is in use by ${who}: stop it first, or give this member a directory of its own`
  return new StartFailed(message, { code: 'locked', directory, pid })
}

function ownerFile(directory: string): string {
  return join(directory, '.lock-owner')
}

/**
 * Returns the PID of the current or last lock holder, or undefined if it is unknown. The owner writes its PID just
 * after it takes the lock, so for an instant it may be missing or stale.
 */
export function lockOwner(directory: string): number | undefined {
  try {
    const pid = Number.parseInt(fs.readFileSync(ownerFile(directory), 'utf8'), 10)
    return Number.isSafeInteger(pid) && pid > 0 ? pid : undefined
  } catch {
    // The file is missing or unreadable, and nothing depends on it.
    return undefined
  }
}
