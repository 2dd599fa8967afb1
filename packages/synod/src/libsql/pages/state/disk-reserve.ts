/**
 * Refuses a transaction for which the disk lacks room, before it enters the log. A member that finds no room while it
 * applies an entry can only stop.
 *
 * @module
 */
import { keptFreeOn, reserveOn, volumeOf } from '../../../runtime/index.ts'
import { SqlError } from '../../sql/contract.ts'
import { orFail } from '../../../sqlite/node-sqlite.ts'
import { pageBytes } from '../file/page.ts'

/** What a transaction needs of the disk. */
export interface Demand {
  readonly changedPages: number
  /** The other pages that are in frames, and not yet in the database file. */
  readonly unstoredPages: number
  /** Whether it adds to the database, and not just while it deletes. */
  readonly grows: boolean
}

const mebibyte = 2 ** 20

/** A page in a frame is also stored as a staged part or in a second undo log, in the undo log, and in the database file. */
const copiesOnDisk = 3
/** Room for the journal's share of a transaction, which is compacted while the parts arrive. */
const journalBytesMax = 256 * mebibyte
/** Between two measurements, small transactions may change pages of this share of the spare room. */
const unmeasuredShare = 1 / 64

/** SQLITE_FULL */
const fullCode = 13

export class DiskReserve {
  private readonly path: string
  /** How many bytes of pages may change before the next measurement. */
  private unmeasuredBytes = 0

  /** `path` is that of the database. */
  constructor(path: string) {
    this.path = path
  }

  /** Call it periodically, because other programs use the volume too. */
  expire(): void {
    this.unmeasuredBytes = 0
  }

  /** Throws a `SqlError` with the code SQLITE_FULL. */
  check({ changedPages, unstoredPages, grows }: Demand): void {
    const changedBytes = changedPages * pageBytes
    this.unmeasuredBytes -= changedBytes
    if (this.unmeasuredBytes >= 0) return

    const volume = orFail(() => volumeOf(this.path))
    const workingBytes =
      copiesOnDisk * (changedBytes + unstoredPages * pageBytes) + Math.min(changedBytes, journalBytesMax)
    const reserveBytes = reserveOn(volume)
    this.unmeasuredBytes = (volume.freeBytes - workingBytes - reserveBytes) * unmeasuredShare

    const keptBytes = keptFreeOn(volume, !grows)
    if (volume.freeBytes >= workingBytes + keptBytes) return

    const isLarge = changedBytes > reserveBytes / 16
    const advice = isLarge ? 'Split it' : grows ? 'Delete rows' : 'Try again once other writes have ended'
    const message =
      `database or disk is full: the transaction was rolled back, because it needs ${inMib(workingBytes + keptBytes)} ` +
      `of free disk space, including a reserve, but ${inMib(volume.freeBytes)} are free beside ${this.path}. ` +
      `${advice}, or enlarge the volume`
    throw new SqlError({ type: 'failure', message, code: fullCode, endsTransaction: true })
  }
}

function inMib(bytes: number): string {
  return `${(bytes / mebibyte).toFixed(1)} MiB`
}
