import type { Increments, Milliseconds } from '../../core/index.ts'
import type { Position } from './snapshot-files.ts'

/** A state that is durable in snapshot files. */
interface SavedState {
  /** The index and term of the last log entry that the state includes. */
  readonly position: Position
  /** The state machine's own number for that state, such as the store's revision. */
  readonly version: number
  /** The total size of its files. */
  readonly bytes: number
  /** The number of files. */
  readonly files: number
}

/** After a whole snapshot did not fit on the disk, incremental ones are preferred for this long. */
const preferIncrementsFor: Milliseconds = 600_000
/** An incremental snapshot is due when the journal has grown by this fraction of the state's size. */
const incrementShare = 1 / 32
/**
 * The maximum number of files in one snapshot, which is limited because startup opens them all. While a growing store
 * gets one file per `incrementShare` of its size, it adds about 23 files each time that it doubles.
 */
const filesMax = 256
/** Peers can fetch only whole snapshots. After a peer has asked, all are whole for this long, in case it asks again. */
const preferWholeFor: Milliseconds = 30_000

/**
 * Decides whether the next snapshot is whole or incremental. A whole snapshot is one file with the entire state. An
 * incremental one has only the changes since the last saved state, its base, and so needs the base's files too.
 *
 * Snapshots are incremental until their files add up to twice the size of a whole one, and then a whole one replaces
 * them. If a store stays at 1 GiB, for example, every 1 GiB of increments is followed by a whole snapshot of 1 GiB. So
 * each byte that a client writes costs about two bytes of snapshots.
 */
export class SavedStates {
  /** The state machine's support for incremental snapshots, or undefined if it has none. */
  readonly increments: Increments | undefined
  private newest: SavedState | undefined
  /** Until this time, snapshots are whole, because a peer has asked for one. */
  private wholeUntil: Milliseconds = 0
  /** Until this time, snapshots stay incremental however large their files grow, because a whole one did not fit. */
  private incrementalUntil: Milliseconds = 0

  constructor(increments: Increments | undefined) {
    this.increments = increments
  }

  get position(): Position | undefined {
    return this.newest?.position
  }

  /** Returns the base for the next snapshot, or undefined if that snapshot must be whole. */
  base(now: Milliseconds): SavedState | undefined {
    const { increments, newest } = this
    if (increments === undefined || newest === undefined || now < this.wholeUntil) return undefined

    // The machine knows all changes only since the version `oldest`, so an earlier state cannot be a base.
    if (newest.version < increments.oldest || newest.files >= filesMax) return undefined

    const areFilesSmallEnough = newest.bytes <= 2 * increments.wholeBytes
    return areFilesSmallEnough || now < this.incrementalUntil ? newest : undefined
  }

  /**
   * Returns by how many bytes the journal may grow before the next snapshot is due. A whole snapshot is expensive, so
   * it waits until the journal has grown by half the state's size. An incremental one costs no more than the part of
   * the journal that it replaces, so it is taken much sooner, and waits only to keep the number of files down.
   *
   * Without support for increments, the size of the state is unknown, and the result is Infinity.
   */
  intervalBytes(now: Milliseconds): number {
    const wholeBytes = this.increments?.wholeBytes ?? Infinity
    return now < this.wholeUntil ? wholeBytes / 2 : wholeBytes * incrementShare
  }

  /**
   * Called when a whole snapshot does not fit on the disk. Incremental ones are used for a while, so that the journal
   * can still be shortened.
   */
  noRoomForWhole(now: Milliseconds): void {
    this.incrementalUntil = now + preferIncrementsFor
  }

  /**
   * Makes this state the base for the next snapshot, and tells the machine to keep track of the changes since. The
   * machine must not have discarded any of them yet.
   */
  save(state: SavedState): void {
    this.newest = state
    this.increments?.keepFrom(state.version)
  }

  forget(): void {
    this.newest = undefined
  }

  /**
   * Called when a peer asks for a state that is not on this disk as a whole snapshot. Returns true if it is the newest
   * saved state, in which case the caller must write a whole snapshot. Older states are not worth writing.
   */
  askWhole({ index, term }: Position, now: Milliseconds): boolean {
    if (this.newest?.position.index !== index || this.newest.position.term !== term) return false
    this.wholeUntil = now + preferWholeFor
    return true
  }
}
