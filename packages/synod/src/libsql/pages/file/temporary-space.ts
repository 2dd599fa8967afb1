import { hasRoomFor, type Growth } from '../../../runtime/disk/reserve.ts'
import { volumeOf } from '../../../runtime/disk/volume.ts'
import { resultCode, SqliteError } from '../engine/c-api.ts'
import type { TemporaryFile } from '../engine/scratch-file.ts'
import { createTemporaryFile, withSqliteErrors } from './scratch.ts'

/** A file grows by this much between two measurements of the volume. */
const stepBytes = 256 * 1024
/** Other threads may have measured at the same moment, so there must be room for a step of each. */
const stepsOfAllThreads = 16

/**
 * Keeps the files of running statements out of the member's reserve. The threads share no count: each measures the
 * volume, which shows what the others have taken.
 */
export class TemporarySpace {
  private readonly path: string
  private readonly keepsReserve: boolean

  /** `path` is that of the database. */
  constructor(path: string, keepsReserve: boolean) {
    this.path = path
    this.keepsReserve = keepsReserve
  }

  /** A deletion needs its journal even when the volume is full, so that may use a part of the reserve. */
  createFile(isJournal: boolean): TemporaryFile {
    const file = createTemporaryFile(this.path)
    let allowedBytes = 0

    const write: TemporaryFile['write'] = (bytes, position) => {
      const end = position + bytes.length
      if (end > allowedBytes) {
        const moreBytes = end - allowedBytes + stepsOfAllThreads * stepBytes
        this.check({ heldBytes: allowedBytes, moreBytes, mayUseReserve: isJournal })
        allowedBytes = end + stepBytes
      }
      file.write(bytes, position)
    }

    const truncate = (length: number): void => {
      file.truncate(length)
      allowedBytes = Math.min(allowedBytes, length)
    }
    return { ...file, write, truncate }
  }

  /** Throws a `SqliteError` with the code SQLITE_FULL. */
  check(growth: Growth): void {
    if (!this.keepsReserve) return

    const volume = withSqliteErrors(() => volumeOf(this.path))
    if (hasRoomFor(growth, volume)) return

    const heldMebibytes = Math.floor(growth.heldBytes / 2 ** 20)
    throw new SqliteError(
      `database or disk is full: the statement needs more than ${heldMebibytes} MiB of temporary disk space, but the ` +
        'rest is kept free as a reserve. Sort or change fewer rows at a time, or enlarge the volume',
      resultCode.full,
    )
  }
}
