import { isError, type DiskError, type SnapshotSource } from '../../core/index.ts'
import type { ArchiveParts } from './parts.ts'
import { sleep } from './waiting.ts'

/** A member deletes the files that end in `-aside` when it starts. */
const fileName = 'archive-aside'
/** This much is copied before commands get their turn. */
const stepBytes = 256 * 1024
/** One large sync, or the kernel's own writeback, would hold up the journal's syncs. */
const bytesPerSync = 4 * 2 ** 20

/**
 * A temporary copy of a snapshot in the data directory. An open snapshot makes SQLite's write-ahead log grow with every
 * command, so it must not wait for the store. The copy costs the size of the state, however slow the store is.
 */
export class Spool {
  /** In bytes. */
  length = 0
  private readonly parts: Pick<ArchiveParts, 'member' | 'disk' | 'checksum' | 'host' | 'hasRoomForCopy'>
  private readonly advanced: () => void
  private crc = 0

  /** `advanced` is called for each chunk that is written or read. */
  constructor(parts: Spool['parts'], advanced: () => void) {
    this.parts = parts
    this.advanced = advanced
  }

  /** Copies the whole source, and leaves it open. */
  async fill(source: SnapshotSource, signal: AbortSignal): Promise<void> {
    let syncedLength = 0

    for (;;) {
      signal.throwIfAborted()
      this.checkFreeSpace()
      const isComplete = await this.inMember<boolean>((done) => done(this.copyStep(source)))
      if (isComplete) return

      if (this.length - syncedLength < bytesPerSync) {
        await sleep(this.parts, 1)
        continue
      }
      syncedLength = this.length
      await this.inMember<undefined>((done) => this.parts.disk.sync(fileName, done))
    }
  }

  /** Returns whether the source has ended. An exception would halt the member, so an error is returned instead. */
  private copyStep(source: SnapshotSource): boolean | Error {
    const stepEnd = this.length + stepBytes
    try {
      while (this.length < stepEnd) {
        const isBorrowed = true
        const chunk = source.next(isBorrowed)
        if (chunk === undefined) return true
        // An empty chunk means that the source has nothing ready yet.
        if (chunk.length === 0) return false

        const failure = this.parts.disk.write(fileName, this.length, chunk)
        if (failure !== undefined) return failure
        this.length += chunk.length
        this.crc = this.parts.checksum(chunk, this.crc)
        this.advanced()
      }
      return false
    } catch (error) {
      return isError(error) ? error : new Error(String(error))
    }
  }

  private checkFreeSpace(): void {
    if (this.parts.hasRoomForCopy?.(this.length) === false)
      throw new Error(
        'the data directory has too little free space for a temporary copy of the state, besides its reserve: enlarge its disk',
      )
  }

  /** Reads the copy back. If the disk has changed it, this throws after the last chunk. */
  async *read(): AsyncIterable<Uint8Array> {
    let crc = 0
    for (let offset = 0; offset < this.length; offset += stepBytes) {
      const length = Math.min(stepBytes, this.length - offset)
      const chunk = await this.inMember<Uint8Array>((done) => this.parts.disk.read(fileName, offset, length, done))
      crc = this.parts.checksum(chunk, crc)
      this.advanced()
      yield chunk
    }
    if (crc !== this.crc) throw new Error(`the file ${fileName} in the data directory does not match its checksum`)
  }

  async remove(): Promise<void> {
    const { member, disk } = this.parts
    const failure = await member.call<DiskError | undefined>((done) => disk.remove(fileName, done))

    // A member that has stopped removes the file when it starts again.
    const isGone = failure === undefined || ('code' in failure && failure.code === 'not-found')
    if (!isGone && member.refusal === undefined) throw failure
  }

  /** The disk and the machine may be used only inside the member. Throws the operation's error. */
  private async inMember<Result>(operation: (done: (outcome: Result | Error) => void) => void): Promise<Result> {
    const outcome = await this.parts.member.call<Result | Error>(operation)
    if (isError(outcome)) throw outcome
    return outcome
  }
}
