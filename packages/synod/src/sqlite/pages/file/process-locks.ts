/**
 * Notices when this process has lost SQLite's locks on a database. They are POSIX locks, which the kernel drops as soon
 * as the process closes any descriptor of their file, as it does after copying it. SQLite does not notice that.
 *
 * @module
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** The last byte of the lock that SQLite holds on each file for as long as a connection is open. */
const lastLockedByte = { database: 2 ** 30 + 511, index: 128 }

interface HeldLock {
  /** Where Linux lists the locks that were taken through SQLite's descriptor. */
  readonly infoPath: string
  readonly pattern: RegExp
}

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

    for (const file of readdirSync('/proc/self/fd')) {
      const lastByte = lastByteByPath.get(pathOf(Number(file)))
      if (lastByte === undefined) continue

      const lock = { infoPath: `/proc/self/fdinfo/${file}`, pattern: new RegExp(`^lock:.* ${lastByte}$`, 'm') }
      if (isHeld(lock)) this.held.push(lock)
    }
  }

  get areLost(): boolean {
    return !this.held.every(isHeld)
  }
}

function pathOf(file: number): string | undefined {
  return unlessMissing(() => readlinkSync(`/proc/self/fd/${file}`))
}

function isHeld({ infoPath, pattern }: HeldLock): boolean {
  return pattern.test(unlessMissing(() => readFileSync(infoPath, 'latin1')) ?? '')
}

/** The descriptor may have been closed by now, and /proc may be absent or forbidden. */
function unlessMissing(read: () => string): string | undefined {
  try {
    return read()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES' || code === 'EPERM' || code === 'ERR_ACCESS_DENIED') return undefined
    throw error
  }
}
