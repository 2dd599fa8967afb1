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
 * Reads the pages of one committed state of a database directly from its files, for checksums and snapshots.
 *
 * SQLite appends each changed page to its write-ahead log (WAL) as a _frame_, and a _checkpoint_ later copies the
 * frames to the database file. So a state is the database file plus the first so many frames, and a page's contents are
 * in its last frame, or else in the file. When all frames are copied, the WAL may _start over_ from frame 0.
 *
 * The caller must hold a read transaction, which keeps checkpoints from overwriting the state.
 */
export class Pages {
  /** The number of frames that belong to the state. */
  private frames = 0
  private readonly files: OpenFiles
  /** A buffer for the first two fields of a frame's header. */
  private readonly header = Buffer.alloc(8)
  /** For each page that has frames in this state, the last of them. */
  private readonly frameOfPage = new Map<number, number>()
  /** The frames below this number are read from the database file, to which a checkpoint has copied them. */
  private copied = 0
  /** The WAL's salt as last seen. That number changes each time the WAL starts over. */
  private salt = 0

  constructor(files: OpenFiles) {
    this.files = files
  }

  /** Returns a reader that stays at the current state. */
  clone(): Pages {
    const { frames, copied, salt } = this
    return Object.assign(new Pages(this.files), { frames, copied, salt, frameOfPage: new Map(this.frameOfPage) })
  }

  /** Moves on to the state of the last commit or, if `end` is given, to the earlier state that has `end` frames. */
  advance(end?: number): void {
    const { frames, copied, salt } = this.files.walState()
    if (salt !== this.salt) {
      // The WAL has started over, so the known frames are gone.
      this.frameOfPage.clear()
      this.frames = 0
    }
    this.salt = salt

    // If a page has several frames, a checkpoint copies only the last. So the database file may never have received the
    // pages of an earlier state, and they must all be read from the WAL.
    this.copied = end === undefined ? copied : 0

    const last = end ?? frames
    while (this.frames < last) {
      this.frameOfPage.set(this.readHeader(this.frames).page, this.frames)
      this.frames++
    }
  }

  /** Returns the pages that were committed after this state, each with the number of its last frame. */
  laterFrames(): Map<number, number> {
    const { frames, salt } = this.files.walState()
    // If the WAL has started over, this state is entirely in the database file, and all frames are later ones.
    if (salt !== this.salt) this.advance(0)

    const later = new Map<number, number>()
    for (let frame = this.frames; frame < frames; frame++) later.set(this.readHeader(frame).page, frame)
    return later
  }

  /** Returns the number of frames before the last transaction in the WAL. */
  framesBeforeLastCommit(): number {
    // Start at the last frame, and go back until the frame before ends an earlier transaction.
    let frames = this.files.walState().frames - 1
    while (frames > 0 && !this.readHeader(frames - 1).endsTransaction) frames--
    return frames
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
      if (frame !== undefined && frame >= this.copied) this.readFrame(frame, into.subarray(at, at + pageBytes))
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
  private readHeader(frame: number): Frame {
    readFully(this.files.wal, this.header, this.offsetOf(frame))
    return { page: this.header.readUInt32BE(0) - 1, endsTransaction: this.header.readUInt32BE(4) > 0 }
  }

  private offsetOf(frame: number): number {
    return walHeaderBytes + frame * (frameHeaderBytes + this.files.pageBytes)
  }
}
