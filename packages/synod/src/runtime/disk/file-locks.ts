import childProcess from 'node:child_process'
import fs from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { systemFailure } from '../system-error.ts'

// Node.js has no call that locks a file. There are three ways to get a lock from the kernel without native code:
//
// - `lockWithSqlite`, on any system whose runtime includes SQLite
// - `lockWithFlock`, on Linux
// - `lockByOpening`, on macOS, the BSDs and Windows
//
// `lockDirectory`, in another file, combines them to keep a second process out of a data directory.

/** A lock that is held until it is released, or until this process ends. */
export interface FileLock {
  release(): void
}

/** `busy`: somebody else holds the lock. `unavailable`: this runtime or system does not offer this kind of lock. */
export type LockAttempt = FileLock | 'busy' | 'unavailable'

/**
 * Opens the file as an empty database, and begins an exclusive transaction that never ends. SQLite, which Node.js
 * includes since 22.13, then locks the file with fcntl. Beware that the kernel drops such a lock as soon as this
 * process closes any other descriptor of the same file.
 */
export function lockWithSqlite(path: string): LockAttempt {
  const Database = loadDatabase()
  if (Database === undefined) return 'unavailable'

  const database = new Database(path)
  try {
    // With the default journal mode, SQLite would create and delete a journal file beside the lock.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
    return { release: () => database.close() }
  } catch (error) {
    database.close()

    // The error is recognized by its message, because Deno does not pass on SQLite's result code.
    const { message } = systemFailure(error)
    if (message.includes('database is locked')) return 'busy'
    if (message.includes('file is not a database'))
      throw new Error(`${path} is not empty: remove it if no member is running here`, { cause: error })
    throw error
  }
}

/**
 * Loads SQLite, or returns undefined if this runtime has none. Node.js 22 warns on loading that its SQLite is
 * experimental. An operator cannot act on that, so `process.emitWarning` is replaced for the moment to drop the
 * warning.
 */
function loadDatabase(): typeof DatabaseSync | undefined {
  const emitWarning = Reflect.get(process, 'emitWarning') as (...warning: unknown[]) => void
  process.emitWarning = (...warning: unknown[]): void => {
    if (!String(warning[0]).startsWith('SQLite is an experimental feature'))
      Reflect.apply(emitWarning, process, warning)
  }

  try {
    const sqlite = process.getBuiltinModule('node:sqlite') as { DatabaseSync: typeof DatabaseSync } | undefined
    return sqlite?.DatabaseSync
  } finally {
    process.emitWarning = emitWarning
  }
}

/**
 * Linux: locks an open file by running the `flock` program of util-linux or BusyBox. The program inherits the
 * descriptor, locks it, and exits. The lock outlives the program, because it belongs to the open file: it is held until
 * this process closes the descriptor. An flock does not conflict with SQLite's lock.
 */
export function lockWithFlock(descriptor: number, kind: 'exclusive' | 'shared' = 'exclusive'): LockAttempt {
  // Deno would stop to ask for permission to run a program. It does not need this lock, because it always has SQLite.
  if (process.versions['deno'] !== undefined) return 'unavailable'

  try {
    // `-n` fails instead of waiting, and `0` locks the program's standard input, which is the descriptor.
    const mode = kind === 'shared' ? '-s' : '-x'
    const { status, stderr } = childProcess.spawnSync('flock', [mode, '-n', '0'], {
      stdio: [descriptor, 'ignore', 'pipe'],
      env: { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? '/usr/local/bin'}` },
    })
    // There is nothing to release: the lock ends when the caller closes the descriptor.
    if (status === 0) return { release: () => undefined }

    // BusyBox exits with 1 for every failure. A conflict is the only failure for which it prints no message.
    const isConflict = status === 1 && stderr.length === 0
    return isConflict ? 'busy' : 'unavailable'
  } catch (error) {
    // The permission model of Node.js may forbid child processes.
    if (systemFailure(error).code === 'ERR_ACCESS_DENIED') return 'unavailable'
    throw error
  }
}

/**
 * Linux: whether another program holds an exclusive flock on the file. The reliable test is to try to take a shared
 * lock. The kernel's list of locks is only the fallback, because it omits the processes of other containers.
 */
export function hasExclusiveFlock(path: string): boolean {
  const descriptor = fs.openSync(path, 'r')
  try {
    const attempt = lockWithFlock(descriptor, 'shared')
    if (attempt === 'unavailable') return isListedAsLocked(path)
    return attempt === 'busy'
  } finally {
    fs.closeSync(descriptor)
  }
}

/**
 * Linux: whether the kernel's list of locks, /proc/locks, has a lock on the file. The list shows only the processes
 * that this container can see.
 *
 * The list identifies a file by its device and inode. On Btrfs and OverlayFS, however, the listed device differs from
 * the one that `stat` returns. So a lock on the same inode also counts if it is held by `expectedPid`, the process that
 * is believed to have locked the file.
 */
export function isListedAsLocked(path: string, expectedPid?: number): boolean {
  if (!fs.existsSync('/proc/locks')) return false

  const { dev, ino } = fs.statSync(path, { bigint: true })
  // Split the device number into its major and minor parts, as glibc's `major` and `minor` macros do.
  const major = (dev >> 8n) & 0xfffn
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)
  const device = [major, minor].map((number) => number.toString(16).padStart(2, '0')).join(':')

  // A line has the PID, the device and the inode: "1: POSIX  ADVISORY  WRITE 4711 fd:01:131090 0 EOF".
  const locks = fs.readFileSync('/proc/locks', 'utf8').matchAll(/ (-?\d+) ([\da-f]+:[\da-f]+):(\d+) /g)
  return [...locks].some(([, pid, listedDevice, inode]) => {
    return inode === String(ino) && (listedDevice === device || Number(pid) === expectedPid)
  })
}

// The flags that make `open` lock the file. `fs.constants` lacks them: they are the BSDs' O_EXLOCK, and libuv's
// equivalent for Windows. O_NONBLOCK makes the BSDs fail instead of waiting for the lock.
const bsdExclusiveLock = 0x20
const windowsExclusiveLock = 0x1000_0000
const bsdExclusive = bsdExclusiveLock | fs.constants.O_NONBLOCK
const exclusiveFlags: Partial<Record<NodeJS.Platform, number>> = {
  darwin: bsdExclusive,
  freebsd: bsdExclusive,
  netbsd: bsdExclusive,
  openbsd: bsdExclusive,
  win32: windowsExclusiveLock,
}

/** macOS, the BSDs and Windows can lock a file as they open it. That lock conflicts with SQLite's. */
export function lockByOpening(path: string): LockAttempt {
  const exclusive = exclusiveFlags[process.platform]
  if (exclusive === undefined) return 'unavailable'

  try {
    const descriptor = fs.openSync(path, fs.constants.O_RDWR | exclusive)
    return { release: () => fs.closeSync(descriptor) }
  } catch (error) {
    const { code } = systemFailure(error)
    if (code === 'EAGAIN' || code === 'EBUSY') return 'busy'
    throw error
  }
}
