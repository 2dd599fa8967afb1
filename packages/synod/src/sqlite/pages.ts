import { readSync } from 'node:fs'
import { readFully, type OpenFiles } from './open-files.ts'

const walHeaderBytes = 32
const frameHeaderBytes = 24

/** The header of a frame in the WAL. Pages and frames are numbered from 0. */
interface Frame {
  readonly page: number
  readonly endsTransaction: boolean
}

/**
 * Reads the pages of one committed state directly from the files, for checksums and snapshots. SQLite appends each
 * changed page to its write-ahead log (WAL) as a _frame_, and a checkpoint later copies it to the database file. So a
 * page is read from its last frame, or else from the file.
 *
 * The caller holds a read transaction, which keeps checkpoints from overwriting that state.
 */
export class Pages {
  /** The number of frames that belong to the state. */
  private frames = 0
  private readonly files: OpenFiles
  private readonly header = Buffer.alloc(8)
  private readonly frameOfPage = new Map<number, number>()
  /** The frames below this number are read from the database file, to which a checkpoint has copied them. */
  private copied = 0
  /** Changes each time the WAL starts over. */
  private salt = 0

  constructor(files: OpenFiles) {
    this.files = files
  }

  /** Returns a reader that stays at the current state. */
  clone(): Pages {
    const { frames, copied, salt } = this
    return Object.assign(new Pages(this.files), { frames, copied, salt, frameOfPage: new Map(this.frameOfPage) })
  }

  /** Moves on to the state after this many frames, by default that of the last commit. */
  advance(end?: number): void {
    const { frames, copied, salt } = this.files.walState()
    if (salt !== this.salt) {
      this.frameOfPage.clear()
      this.frames = 0
    }
    this.salt = salt

    // A checkpoint skips a frame that a later one replaces, so the database file may lack pages of an earlier state. For
    // such a state, no frame counts as copied.
    this.copied = end === undefined ? copied : 0

    const last = end ?? frames
    while (this.frames < last) {
      this.frameOfPage.set(this.readHeader(this.frames).page, this.frames)
      this.frames++
    }
  }

  /** Returns the last frame of each page that was committed after this state. */
  laterFrames(): Map<number, number> {
    const { frames, salt } = this.files.walState()
    // The WAL starts over only when the database file has all of it.
    if (salt !== this.salt) this.advance(0)

    const later = new Map<number, number>()
    for (let frame = this.frames; frame < frames; frame++) later.set(this.readHeader(frame).page, frame)
    return later
  }

  /** Returns the number of frames before the last transaction in the WAL. */
  framesBeforeLastCommit(): number {
    let frames = this.files.walState().frames - 1
    while (frames > 0 && !this.readHeader(frames - 1).endsTransaction) frames--
    return frames
  }

  /** Fills `into` with consecutive pages. */
  read(first: number, into: Uint8Array): Uint8Array {
    const { database, pageBytes } = this.files

    // The file may end early: the rest is in the WAL, or was never written because it is free.
    const bytesRead = readSync(database, into, 0, into.length, first * pageBytes)
    into.fill(0, bytesRead)

    for (let at = 0; at < into.length; at += pageBytes) {
      const frame = this.frameOfPage.get(first + at / pageBytes)
      // A copied frame is not read from the WAL. Once that is completely copied, the next commit may overwrite it, even
      // during a read transaction.
      if (frame !== undefined && frame >= this.copied) this.readFrame(frame, into.subarray(at, at + pageBytes))
    }
    return into
  }

  readFrame(frame: number, into: Uint8Array): Uint8Array {
    readFully(this.files.wal, into, this.offsetOf(frame) + frameHeaderBytes)
    return into
  }

  /**
   * A header begins with the page's number, from 1, and then the size of the database if the frame ends a transaction.
   */
  private readHeader(frame: number): Frame {
    readFully(this.files.wal, this.header, this.offsetOf(frame))
    return { page: this.header.readUInt32BE(0) - 1, endsTransaction: this.header.readUInt32BE(4) > 0 }
  }

  private offsetOf(frame: number): number {
    return walHeaderBytes + frame * (frameHeaderBytes + this.files.pageBytes)
  }
}
