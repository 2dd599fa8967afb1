import { Malformed, type SnapshotSink, type SnapshotSource } from '../../core/index.ts'
import { barrierAt, isBarrier } from '../log/barrier.ts'
import { headText, parseHead, type Head } from '../log/head.ts'
import { chunkBytesMax, framed, FrameReader, PieceSource } from '../values/pieces.ts'

/**
 * Streams a snapshot of the replicated state in chunks. Its parts are, in order:
 *
 * 1. The _barrier_, a fixed text that readers skip. A snapshot of cluster level 0 has none.
 * 2. The _head_, a text with Synod's own bookkeeping, such as its counters and the effects that are still to be done.
 * 3. The _pages_, texts with the timers, idempotency keys, events and clients, if there are any.
 * 4. The bytes of the storage, which holds the user's data.
 *
 * Each text in the first three parts is written as a _frame_: its length in bytes (u32), and then its UTF-8.
 */
export class MachineSnapshot implements SnapshotSource {
  /** Undefined once it is written, or if this cluster level has none. */
  private barrier: Uint8Array | undefined
  /** The part of the head that is not written yet. */
  private unwrittenHead: Uint8Array
  /** Streams the pages as frames, and ends them with an empty one. Undefined if the snapshot has no pages. */
  private readonly pages: SnapshotSource | undefined
  /** The storage's bytes. Undefined if the snapshot has none. */
  private readonly storageSource: SnapshotSource | undefined

  constructor(head: Head, storageSource: SnapshotSource | undefined, pages?: Iterator<string>) {
    const barrier = barrierAt(head.level)
    this.barrier = barrier === undefined ? undefined : framed(barrier)
    this.unwrittenHead = framed(headText(pages === undefined ? head : { ...head, hasPages: true }))
    this.pages = pages && new PieceSource(pages)
    this.storageSource = storageSource
  }

  /**
   * Returns the next chunk, or undefined at the end. `isBorrowed` allows the storage to reuse the chunk's memory later.
   */
  next(isBorrowed?: boolean): Uint8Array | undefined {
    const { barrier, unwrittenHead } = this

    // Part 1: the barrier, in one chunk.
    if (barrier !== undefined) {
      this.barrier = undefined
      return barrier
    }

    // Part 2: the head, which may need several chunks.
    if (unwrittenHead.length > 0) {
      this.unwrittenHead = unwrittenHead.subarray(chunkBytesMax)
      return unwrittenHead.subarray(0, chunkBytesMax)
    }

    // Parts 3 and 4: the pages until they run out, and then the storage's bytes.
    return this.pages?.next() ?? this.storageSource?.next(isBorrowed)
  }

  close(): void {
    this.storageSource?.close()
  }
}

/**
 * Reads a `MachineSnapshot`. It parses the texts at the start itself, and streams the remaining bytes to the storage.
 */
export class MachineSink implements SnapshotSink {
  /** Called after the last text. Returns the sink for the storage's bytes. */
  private readonly openStorageSink: (head: Head) => SnapshotSink
  private readonly onPage: (name: string, text: string) => void
  /** Undefined until the head has arrived. */
  private head: Head | undefined
  /** Undefined until the head and all pages have arrived. */
  private storageSink: SnapshotSink | undefined
  private readonly frames = new FrameReader()

  constructor(openStorageSink: (head: Head) => SnapshotSink, onPage: (name: string, text: string) => void) {
    this.onPage = onPage
    this.openStorageSink = openStorageSink
  }

  write(chunk: Uint8Array): void {
    if (this.storageSink !== undefined) {
      this.storageSink.write(chunk)
      return
    }

    this.frames.add(chunk)
    while (this.storageSink === undefined) {
      const text = this.frames.next()
      if (text === undefined) return

      if (this.head === undefined) this.readBarrierOrHead(text)
      else this.readPage(text, this.head)
    }
  }

  private readBarrierOrHead(text: string): void {
    if (isBarrier(text)) return

    const { hasPages, ...head } = parseHead(text)
    this.head = head
    if (hasPages !== true) this.beginStorage(head)
  }

  /** A page is its name, a line break and its content. An empty text ends the pages. */
  private readPage(text: string, head: Head): void {
    if (text === '') {
      this.beginStorage(head)
      return
    }

    const nameEnd = text.indexOf('\n')
    this.onPage(text.slice(0, nameEnd), text.slice(nameEnd + 1))
  }

  private beginStorage(head: Head): void {
    this.storageSink = this.openStorageSink(head)
    // The bytes that are left in the reader already belong to the storage.
    this.storageSink.write(this.frames.peek())
  }

  /** Lets the storage do a part of its work on the bytes so far. Returns true if more remains. */
  prepare(): boolean {
    return this.storageSink?.prepare?.() === true
  }

  finish(): void {
    if (this.storageSink === undefined) throw new Malformed('the snapshot of the state machine has no end')
    this.storageSink.finish()
  }
}
