import { Malformed, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import { barrierAt, headText, isBarrier, parseHead, type Head } from './log/head.ts'
import { chunkBytesMax, framed, FrameReader, PieceSource } from './pieces.ts'

/**
 * Streams a snapshot of the replicated state in chunks. Its parts are, in order:
 *
 * 1. From cluster level 1 on, a _barrier_: a text at which builds of 0.1.0 stop, instead of discarding the snapshot.
 * 2. The _head_, with Synod's own counters, sessions and effects.
 * 3. The _pages_ with timers, keys, events and clients, if there are any.
 * 4. The storage's own bytes.
 *
 * Each text in the first three parts follows its length in bytes (u32).
 */
export class MachineSnapshot implements SnapshotSource {
  /** Undefined once it is written, or if this cluster level has none. */
  private barrier: Uint8Array | undefined
  /** The part of the head that is not written yet. */
  private head: Uint8Array
  /** Undefined if the snapshot has no pages. */
  private readonly pages: SnapshotSource | undefined
  /** The storage's bytes. Undefined if the snapshot has none. */
  private readonly state: SnapshotSource | undefined

  constructor(head: Head, state: SnapshotSource | undefined, pages?: Iterator<string>) {
    const barrier = barrierAt(head.level)
    this.barrier = barrier === undefined ? undefined : framed(barrier)
    this.head = framed(headText(pages === undefined ? head : { ...head, hasPages: true }))
    this.pages = pages && new PieceSource(pages)
    this.state = state
  }

  /** Returns the next chunk, or undefined at the end. `isBorrowed` allows the storage to reuse the chunk's memory later. */
  next(isBorrowed?: boolean): Uint8Array | undefined {
    const { barrier, head } = this

    // Part 1: the barrier, in one chunk.
    if (barrier !== undefined) {
      this.barrier = undefined
      return barrier
    }

    // Part 2: the head, which may need several chunks.
    if (head.length > 0) {
      this.head = head.subarray(chunkBytesMax)
      return head.subarray(0, chunkBytesMax)
    }

    // Parts 3 and 4: the pages until they run out, and then the storage's bytes.
    return this.pages?.next() ?? this.state?.next(isBorrowed)
  }

  close(): void {
    this.state?.close()
  }
}

/**
 * Reads the head and the pages of a `MachineSnapshot`, and streams the rest to the sink that `begin` returns. Two
 * fields tell which part it expects:
 *
 * 1. Until `head` is set: the barrier or the head.
 * 2. Until `state` is set: a page, or the end of the pages.
 * 3. From then on: the storage's bytes, which go to `state`.
 */
export class MachineSink implements SnapshotSink {
  private readonly begin: (head: Head) => SnapshotSink
  private readonly page: (name: string, text: string) => void
  private head: Head | undefined
  private state: SnapshotSink | undefined
  private readonly frames = new FrameReader()

  constructor(begin: (head: Head) => SnapshotSink, page: MachineSink['page']) {
    this.page = page
    this.begin = begin
  }

  write(part: Uint8Array): void {
    if (this.state !== undefined) {
      this.state.write(part)
      return
    }

    this.frames.add(part)
    for (let text = this.frames.next(); text !== undefined; text = this.frames.next()) {
      const head = this.read(text)
      const expectsMoreTexts = head === undefined
      if (expectsMoreTexts) continue

      // The bytes that are left in the reader already belong to the storage.
      this.state = this.begin(head)
      this.state.write(this.frames.peek())
      return
    }
  }

  /**
   * Takes the barrier, the head or a page. Returns the head if the storage's bytes follow this text, and undefined if
   * another text does.
   */
  private read(text: string): Head | undefined {
    if (this.head === undefined) {
      if (isBarrier(text)) return undefined

      const { hasPages, ...head } = parseHead(text)
      this.head = head
      return hasPages === true ? undefined : head
    }

    // An empty text ends the pages. Each page is its name, a line break and its content.
    if (text === '') return this.head

    const end = text.indexOf('\n')
    this.page(text.slice(0, end), text.slice(end + 1))
    return undefined
  }

  /** Lets the storage do a part of its work on the bytes so far. Returns true if more remains. */
  prepare(): boolean {
    return this.state?.prepare?.() === true
  }

  finish(): void {
    if (this.state === undefined) throw new Malformed('the snapshot of the state machine has no end')
    this.state.finish()
  }
}

/**
 * Returns a sink that throws `Malformed` only from `finish`, as a member expects. After the first such error, `sink` gets
 * no further calls. Each call of `sink` goes through `run`, which may handle or convert other errors.
 */
export function deferringErrors(sink: SnapshotSink, run = (step: () => unknown): unknown => step()): SnapshotSink {
  let failure: Malformed | undefined
  /** Returns the step's result, or the `Malformed` error of this step or an earlier one. */
  const attempt = (step: () => unknown): unknown => {
    if (failure !== undefined) return failure

    try {
      return run(step)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      failure = error
      return failure
    }
  }

  return {
    write: (bytes) => void attempt(() => sink.write(bytes)),
    prepare: () => attempt(() => sink.prepare?.()) === true,
    finish: () => {
      attempt(() => sink.finish())
      if (failure !== undefined) throw failure
    },
  }
}
