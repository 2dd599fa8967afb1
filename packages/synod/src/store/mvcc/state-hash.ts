import { Writer, type Checksum } from '../../core/index.ts'
import { writeChange } from './write-change.ts'
import type { LogReader, RevisionLog } from './revisions.ts'

/** The parts of the store that the hash reads. */
export interface Hashed {
  readonly log: RevisionLog
  /** The revision of the last compaction. */
  readonly compacted: number
  readonly checksum: Checksum
}

/** Encoded changes are buffered, and added to the checksum once there are this many bytes. */
const blockBytes = 64 * 1024
/** Each change counts as this many extra bytes of a step's work, because even a small or skipped one takes time. */
const overheadPerChange = 32

/**
 * Computes a checksum of the store's history up to a revision, which members compare to detect corruption.
 *
 * Members free the changes that a compaction has made obsolete at different times. So the checksum leaves out all
 * changes that were obsolete when it started, and does not depend on how a member reached its state.
 *
 * Hashing a large store takes long, so it runs in steps, between which writes may continue. It holds a reader of the
 * revision log meanwhile, so call `close` if you abandon it before the last step.
 *
 * Members of different releases compare this checksum, and stop if it differs. So its definition must never change: a
 * different checksum would have to be introduced with new operations.
 */
export class StateHash {
  readonly revision: number
  readonly compactRevision: number
  private readonly checksum: Checksum
  private readonly reader: LogReader
  private readonly buffer = new Writer()
  /** The checksum of everything that has been flushed from `buffer`. */
  private sum = 0

  constructor(store: Hashed, revision: number) {
    this.revision = revision
    this.compactRevision = store.compacted
    this.checksum = store.checksum
    this.reader = store.log.read(revision)
    this.buffer.u53(this.compactRevision)
  }

  /**
   * Hashes about `bytes` more bytes. Returns the checksum if it has finished, or undefined if more steps are needed.
   */
  step(bytes: number): number | undefined {
    let bytesLeft = bytes
    while (bytesLeft > 0) {
      if (!this.reader.next()) {
        this.flush()
        this.reader.close()
        return this.sum
      }

      const lengthBefore = this.buffer.length
      // The reader is at one change. `place` is the change's position in the log, and `page` is the part that holds it.
      const isObsolete = this.reader.page.obsolete(this.reader.place, this.compactRevision)
      if (!isObsolete) writeChange(this.buffer, this.reader)

      bytesLeft -= this.buffer.length - lengthBefore + overheadPerChange
      if (this.buffer.length >= blockBytes) this.flush()
    }
    return undefined
  }

  /** Runs all steps at once. */
  finish(): number {
    // An unlimited step always finishes, so the 0 is only there for the type.
    return this.step(Infinity) ?? 0
  }

  close(): void {
    this.reader.close()
  }

  /** Adds the buffered bytes to the checksum, and empties the buffer. */
  private flush(): void {
    this.sum = this.checksum(this.buffer.written, this.sum)
    this.buffer.reset()
  }
}
