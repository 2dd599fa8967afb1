import { Writer, type Checksum } from '../../core/index.ts'
import { writeChange } from './write-change.ts'
import type { LogReader, RevisionLog } from './revisions.ts'

/** The parts of the store that the hash reads. */
export interface Hashed {
  readonly log: RevisionLog
  readonly compacted: number
  readonly checksum: Checksum
}

/** Encoded changes are buffered, and added to the checksum once there are this many bytes. */
const blockBytes = 64 * 1024
/** A fixed cost in bytes for each change, because even a small or skipped change takes time to read. */
const overheadPerChange = 32

/**
 * Computes the checksum of all readable history up to a revision. It leaves out the changes that compaction had made
 * obsolete when the hash started, so the result does not depend on how a member reached its state, or on how much it
 * has reclaimed. Hashing a large state takes long, so it runs in steps, between which writes may continue. It holds a
 * reader of the revision log, so call `close` if you abandon it before the last step.
 *
 * Members of different releases compare this checksum, and stop if it differs. So its definition must never change: a
 * different checksum would have to be introduced with new operations.
 */
export class StateHash {
  readonly revision: number
  readonly compactRevision: number
  private readonly checksum: Checksum
  private readonly reader: LogReader
  private readonly out = new Writer()
  private sum = 0

  constructor(store: Hashed, revision: number) {
    this.revision = revision
    this.compactRevision = store.compacted
    this.checksum = store.checksum
    this.reader = store.log.read(revision)
    this.out.u53(this.compactRevision)
  }

  /**
   * Hashes about `bytes` more bytes. Returns the checksum if it has finished, or undefined if more steps are needed.
   */
  step(bytes: number): number | undefined {
    for (let left = bytes; left > 0;) {
      if (!this.reader.next()) {
        this.flush()
        this.reader.close()
        return this.sum
      }

      const lengthBefore = this.out.length
      const isObsolete = this.reader.page.obsolete(this.reader.place, this.compactRevision)
      if (!isObsolete) writeChange(this.out, this.reader)
      left -= this.out.length - lengthBefore + overheadPerChange
      if (this.out.length >= blockBytes) this.flush()
    }
    return undefined
  }

  /** Runs all steps at once. */
  finish(): number {
    return this.step(Infinity) ?? 0
  }

  close(): void {
    this.reader.close()
  }

  /** Adds the buffered bytes to the checksum, and empties the buffer. */
  private flush(): void {
    // `control` is the writer's byte buffer.
    this.sum = this.checksum(this.out.control.subarray(0, this.out.length), this.sum)
    this.out.reset()
  }
}
