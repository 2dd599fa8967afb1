import type { Increments, Milliseconds } from '../../core/index.ts'
import type { Position } from './snapshot-files.ts'

/** The latest durable state, which an incremental snapshot can follow. */
interface SavedState {
  readonly position: Position
  /** The state machine's own counter for that state. See `Increments`. */
  readonly version: number
  /** The total size of its files. */
  readonly bytes: number
  /** The number of files. */
  readonly files: number
}

/** After a full snapshot did not fit on the disk, incremental ones are preferred for this long. */
const lacksSpaceFor: Milliseconds = 600_000
/** An incremental snapshot is due when the journal has grown by this fraction of the state's size. */
const incrementShare = 1 / 32
/** Startup opens every file. A store that only grows stays below this limit up to 8 GiB, so it is never rewritten. */
const filesMax = 256
/**
 * Peers can fetch only full snapshots. After a request, snapshots stay full for this long, in case it needs another.
 */
const wholeFor: Milliseconds = 30_000

/**
 * Remembers the latest saved state, so that `SnapshotTaker` can ask whether the next snapshot may be incremental, and
 * so contain only the changes. A full snapshot is called whole here. Once the files are twice the size of a full
 * snapshot, a full one is written. Over time, each byte that a client writes therefore costs at most two bytes of
 * snapshots.
 */
export class SavedStates {
  readonly increments: Increments | undefined
  private newest: SavedState | undefined
  private wholeUntil: Milliseconds = 0
  private lacksSpaceUntil: Milliseconds = 0

  constructor(increments: Increments | undefined) {
    this.increments = increments
  }

  get position(): Position | undefined {
    return this.newest?.position
  }

  /** Returns the base for the next incremental snapshot, or undefined if a full snapshot is needed. */
  base(now: Milliseconds): SavedState | undefined {
    const { increments, newest } = this
    if (increments === undefined || newest === undefined || now < this.wholeUntil) return undefined
    if (newest.version < increments.oldest || newest.files >= filesMax) return undefined

    const isCompact = newest.bytes <= 2 * increments.wholeBytes
    return isCompact || now < this.lacksSpaceUntil ? newest : undefined
  }

  /**
   * Returns how much the journal may grow before the next snapshot. An incremental snapshot costs no more than that
   * part of the journal, so the only reason to wait is the number of files.
   */
  intervalBytes(now: Milliseconds): number {
    const wholeBytes = this.increments?.wholeBytes ?? Infinity
    return now < this.wholeUntil ? wholeBytes / 2 : wholeBytes * incrementShare
  }

  /**
   * Called when a full snapshot does not fit on the disk. Incremental ones are used for a while, so that the journal
   * can still be truncated.
   */
  noRoomForWhole(now: Milliseconds): void {
    this.lacksSpaceUntil = now + lacksSpaceFor
  }

  /** Must be called while the machine still tracks all changes since this state. */
  save(state: SavedState): void {
    this.newest = state
    this.increments?.keepFrom(state.version)
  }

  forget(): void {
    this.newest = undefined
  }

  /**
   * Called when a peer asks for a state that is not here as one file. Returns true if that is the latest state, which
   * must then be written as a full snapshot. Later snapshots then stay full for a while.
   */
  askWhole({ index, term }: Position, now: Milliseconds): boolean {
    if (this.newest?.position.index !== index || this.newest.position.term !== term) return false
    this.wholeUntil = now + wholeFor
    return true
  }
}
