import { readSync } from 'node:fs'
import { readFully, type OpenFiles } from '../../files/open-files.ts'

const walHeaderBytes = 32
const frameHeaderBytes = 24

/** The header of a frame in the WAL. In this file, pages and frames are numbered from 0. */
interface FrameHeader {
  readonly page: number
  readonly endsTransaction: boolean
}

/**
 * Reads the pages of one committed state of a database directly from its files, for checksums and snapshots.
 *
 * SQLite appends each changed page to its write-ahead log (WAL) as a _frame_, and a _checkpoint_ later copies the
 * frames to the database file. So a state is the database file plus the WAL's first `frameCount` frames. A page's
 * contents are in the last of those frames that has the page, or else in the database file. When all frames are copied,
 * the WAL may _start over_ from frame 0.
 *
 * Suppose that the frames 0 to 3 hold the pages 7, 2, 7 and 5, and that a checkpoint has copied the frames 0 and 1. In
 * the state with three frames, `read` takes page 7 from frame 2. It takes page 2 from the database file, because its
 * frame is copied, and page 5 too, because its frame is later. `laterFrames` reports that later frame.
 *
 * The caller must hold a read transaction, which keeps checkpoints from overwriting the state.
 */
export class Pages {
  /** The number of frames that belong to the state. */
  private frameCount = 0
  private readonly files: OpenFiles
  /** A buffer for the first two fields of a frame's header. */
  private readonly header = Buffer.alloc(8)
  /** For each page that has frames in this state, the last of them. */
  private readonly frameOfPage = new Map<number, number>()
  /** This many frames are ignored in the WAL, because a checkpoint has copied them to the database file. */
  private copiedCount = 0
  /** The WAL's salt as last seen. That number changes each time the WAL starts over. */
  private salt = 0

  constructor(files: OpenFiles) {
    this.files = files
  }

  /** Returns a reader that stays at the current state. */
  clone(): Pages {
    const { frameCount, copiedCount, salt } = this
    const frameOfPage = new Map(this.frameOfPage)
    return Object.assign(new Pages(this.files), { frameCount, copiedCount, salt, frameOfPage })
  }

  /** Moves on to the state of the last commit or, if `targetCount` is given, to the state with that many frames. */
  advance(targetCount?: number): void {
    const wal = this.files.walState()
    if (wal.salt !== this.salt) {
      // The WAL has started over, so the known frames are gone.
      this.frameOfPage.clear()
      this.frameCount = 0
    }
    this.salt = wal.salt

    // A state before the last commit cannot rely on checkpoints. Suppose that it ends with frame 3, and that frames 3
    // and 7 have the same page. A checkpoint copies only frame 7, so frame 3 must still be read from the WAL.
    this.copiedCount = targetCount === undefined ? wal.copied : 0

    const end = targetCount ?? wal.frames
    while (this.frameCount < end) {
      const frame = this.frameCount
      this.frameOfPage.set(this.readHeader(frame).page, frame)
      this.frameCount++
    }
  }

  /**
   * Returns the pages that were committed after this state, each with the number of its last frame. If the WAL has
   * started over, this also resets the reader to the start of the new WAL. The state that it reads stays the same.
   */
  laterFrames(): Map<number, number> {
    const wal = this.files.walState()
    // If the WAL has started over, this state is entirely in the database file. The same state is then described by 0
    // frames of the new WAL, and all frames are later ones.
    if (wal.salt !== this.salt) this.advance(0)

    const later = new Map<number, number>()
    for (let frame = this.frameCount; frame < wal.frames; frame++) later.set(this.readHeader(frame).page, frame)
    return later
  }

  /** Returns the number of frames before the last transaction in the WAL. */
  framesBeforeLastCommit(): number {
    // Go back from the last frame to the first one of its transaction. That frame's number is the count before it.
    let first = this.files.walState().frames - 1
    while (first > 0 && !this.readHeader(first - 1).endsTransaction) first--
    return first
  }

  /** Fills `into` with consecutive pages, beginning with the page number `first`, and returns it. */
  read(first: number, into: Uint8Array): Uint8Array {
    const { database, pageBytes } = this.files

    // The file may end early: the rest is in the WAL, or was never written because it is free.
    const bytesRead = readSync(database, into, 0, into.length, first * pageBytes)
    into.fill(0, bytesRead)

    for (let at = 0; at < into.length; at += pageBytes) {
      const frame = this.frameOfPage.get(first + at / pageBytes)
      // A frame that a checkpoint has copied must not be read from the WAL. Once all frames are copied, the next commit
      // may overwrite them, even during a read transaction.
      if (frame !== undefined && frame >= this.copiedCount) this.readFrame(frame, into.subarray(at, at + pageBytes))
    }
    return into
  }

  readFrame(frame: number, into: Uint8Array): Uint8Array {
    readFully(this.files.wal, into, this.offsetOf(frame) + frameHeaderBytes)
    return into
  }

  /**
   * A header begins with two 32-bit numbers. The first is the page's number, counted from 1. The second is 0, unless
   * the frame is the last of its transaction.
   */
  private readHeader(frame: number): FrameHeader {
    readFully(this.files.wal, this.header, this.offsetOf(frame))
    return { page: this.header.readUInt32BE(0) - 1, endsTransaction: this.header.readUInt32BE(4) > 0 }
  }

  private offsetOf(frame: number): number {
    return walHeaderBytes + frame * (frameHeaderBytes + this.files.pageBytes)
  }
}
