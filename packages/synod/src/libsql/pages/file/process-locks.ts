/**
 * Notices when this process has lost SQLite's locks on a database. They are POSIX locks, which the kernel drops as soon
 * as the process closes any descriptor of their file, as it does after copying it. SQLite does not notice that.
 *
 * @module
 */
import { closeSync, fstatSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs'

/** The last byte of the lock that SQLite holds on each file for as long as a connection is open. */
const lastLockedByte = { database: 2 ** 30 + 511, index: 128 }

interface HeldLock {
  /** The open file in /proc that lists the locks that were taken through one of SQLite's descriptors. */
  readonly infoFile: number
  /** Only that lock's line ends with these bytes. */
  readonly lineEnd: Buffer
}

const info = Buffer.alloc(4096)

/** It notices nothing where /proc does not show locks. */
export class ProcessLocks {
  private readonly held: HeldLock[] = []

  /** The arguments are Synod's own descriptors of the files on which SQLite has just taken its locks. */
  constructor(databaseFile: number, indexFile: number) {
    const lastByteByPath = new Map([
      [pathOf(databaseFile), lastLockedByte.database],
      [pathOf(indexFile), lastLockedByte.index],
    ])
    if (lastByteByPath.has(undefined)) return

    for (const file of unlessMissing(() => readdirSync('/proc/self/fd')) ?? []) {
      const lastByte = lastByteByPath.get(pathOf(Number(file)))
      if (lastByte !== undefined) this.watchIfHeld(file, lastByte)
    }
  }

  private watchIfHeld(file: string, lastByte: number): void {
    const infoFile = unlessMissing(() => openSync(`/proc/self/fdinfo/${file}`, 'r'))
    if (infoFile === undefined) return

    const lock = { infoFile, lineEnd: Buffer.from(` ${lastByte}\n`) }
    if (isHeld(lock)) this.held.push(lock)
    else closeSync(infoFile)
  }

  /** It costs a few microseconds. */
  get areLost(): boolean {
    return !this.held.every(isHeld)
  }

  close(): void {
    for (const { infoFile } of this.held.splice(0)) closeSync(infoFile)
  }
}

/** Whether another process has a lock on this file, as far as /proc shows. Each of SQLite's connections has one. */
export function isLockedElsewhere(file: number): boolean {
  const { ino } = fstatSync(file, { bigint: true })
  const locks = unlessMissing(() => readFileSync('/proc/locks', 'latin1')) ?? ''

  // A line has the form `1: POSIX ADVISORY READ pid major:minor:inode first last`.
  return new RegExp(` (?!${process.pid} )\\d+ \\w+:\\w+:${ino} `).test(locks)
}

function pathOf(file: number): string | undefined {
  return unlessMissing(() => readlinkSync(`/proc/self/fd/${file}`))
}

function isHeld({ infoFile, lineEnd }: HeldLock): boolean {
  const length = unlessMissing(() => readSync(infoFile, info, 0, info.length, 0)) ?? 0
  const start = info.indexOf(lineEnd)

  // The buffer may still have the end of a longer text.
  return start >= 0 && start + lineEnd.length <= length
}

/** The descriptor may have been closed by now, and /proc may be absent or forbidden. */
function unlessMissing<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES' || code === 'EPERM' || code === 'ERR_ACCESS_DENIED') return undefined
    throw error
  }
}
