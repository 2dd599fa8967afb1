import fs from 'node:fs'
import { join } from 'node:path'
import { sharedWeakMap } from '../../core/index.ts'
import { isListedAsLocked, type LockAttempt, lockByOpening, lockWithFlock, lockWithSqlite } from './file-locks.ts'
import { StartFailed } from '../start-failed.ts'
import { lockObstacle, retryAtStart, type Obstacle, type StartWaits } from '../start-waits.ts'
import { systemFailure } from '../system-error.ts'

/** A lock on a directory. The kernel releases it when its process ends for any reason. */
export interface DirectoryLock {
  release(): void
}

/*
 * Node.js has no call that locks a file. There are three substitutes, and a process may have only some of them:
 *
 * - SQLite's lock on the file `.lock`, with Node.js 22.13 and later.
 * - An exclusive open of `.lock`, on macOS, the BSDs and Windows. It is used if SQLite is missing.
 * - An flock on the file `.lock-owner`, on Linux, if the `flock` program is installed.
 *
 * Two processes must exclude each other even if they have different substitutes. An exclusive open conflicts with
 * SQLite's lock, but an flock does not. So a process does this:
 *
 *   It has             On `.lock-owner`   On `.lock`
 *   SQLite and flock   flock              SQLite's lock
 *   only SQLite        nothing            SQLite's lock
 *   only flock         flock              writes `flockNotice`, which makes the file unusable for SQLite
 *   neither            nothing            an exclusive open, or fails if the system has none
 *
 * A file with a process ID would not do as a lock: it cannot tell a dead owner from a reused ID, and two processes
 * could both take over a stale file. The kernel's locks end with their process, and work between containers that share
 * a volume. The owner's ID is stored in `.lock-owner` only for error messages.
 */

/**
 * A process that can take only the flock writes this text into `.lock`. SQLite then fails to open the file as a
 * database. This keeps out the processes that take only SQLite's lock: those on a system without the `flock` program,
 * and early builds of Synod 0.1.0 (before commit d088bcb2).
 */
const flockNotice = 'This directory is locked with flock on .lock-owner.\n'

/**
 * Makes this process the only one that works in `directory`, or throws `StartFailed`. With `waits`, it first gives
 * another process some seconds to release the directory.
 *
 * This process must not open `.lock` in any other way. SQLite locks with fcntl, and closing any descriptor of a file
 * drops all of a process's fcntl locks on that file.
 */
export function lockDirectory(directory: string, waits?: StartWaits): Promise<DirectoryLock> {
  // No deployment ends a lock of this process, so that mistake is reported at once.
  const obstacleIn = ({ detail }: StartFailed): Obstacle | undefined =>
    detail.code === 'locked' && !ownLocks().has(fs.realpathSync(directory)) ? lockObstacle(directory) : undefined

  return retryAtStart(async () => lockNow(directory), obstacleIn, waits)
}

/**
 * The real paths of the directories that this process has locked, with any copy of Synod. The owner's PID would not
 * tell, because the processes of two containers often have the same one.
 */
function ownLocks(): Set<string> {
  const shared = sharedWeakMap<object, Set<string>>('lockedDirectories')
  const paths = shared.get(globalThis) ?? new Set<string>()
  shared.set(globalThis, paths)
  return paths
}

function lockNow(directory: string): DirectoryLock {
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

    // First lock `.lock-owner`, where that is possible.
    const hasFlock = process.platform === 'linux' && tryHold(lockWithFlock(ownerDescriptor))
    if (hasFlock) removeStaleNotice(path)

    // Then lock `.lock` with SQLite. Without SQLite, use a fallback that keeps out the processes that do have it.
    let isLocked = tryHold(lockWithSqlite(path))
    if (!isLocked) {
      const fallback = hasFlock ? keepSqliteOut(path, directory) : lockByOpening(path)
      isLocked = tryHold(fallback)
    }
    if (!isLocked)
      throw new Error(
        `Node.js ${process.versions.node} needs the flock program to lock a file. Install util-linux, or use Node.js 22.13 or newer`,
      )

    fs.ftruncateSync(ownerDescriptor)
    fs.writeSync(ownerDescriptor, `${process.pid}\n`)

    const realPath = fs.realpathSync(directory)
    ownLocks().add(realPath)
    held.push({ release: () => ownLocks().delete(realPath) })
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

/**
 * Removes a `flockNotice` that a crashed process has left. The caller holds the flock, so the notice's writer has
 * ended. The notice is recognized by its size, because reading it would mean opening and closing `.lock`.
 */
function removeStaleNotice(path: string): void {
  if (fs.statSync(path).size === flockNotice.length) fs.truncateSync(path)
}

/**
 * Writes `flockNotice` into `.lock`, unless the kernel's list of locks shows that another process has SQLite's lock.
 * Releasing the returned lock removes the notice.
 *
 * Another process may take SQLite's lock between the check and the write, so the list is checked again afterward. Then
 * either that process sees the notice, or this process sees its lock.
 */
function keepSqliteOut(path: string, directory: string): LockAttempt {
  const isLockedByOther = (): boolean => isListedAsLocked(path, lockOwner(directory))
  if (isLockedByOther()) return 'busy'

  fs.writeFileSync(path, flockNotice)
  // The notice is removed through a descriptor, because the directory may have been moved or removed by then.
  const descriptor = fs.openSync(path, 'r+')
  const release = (): void => {
    fs.ftruncateSync(descriptor)
    fs.closeSync(descriptor)
  }

  if (isLockedByOther()) {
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
