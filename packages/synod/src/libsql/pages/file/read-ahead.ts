import { readAt } from './io.ts'

const windowBytes = 128 * 1024
/** Reads that follow each other at up to this distance count as sequential. */
const gapBytesMax = 16 * 1024

/** Turns many small sequential reads of a file into a few large ones. The file's bytes must not change meanwhile. */
export class ReadAhead {
  private readonly window = new Uint8Array(windowBytes)
  /** Which bytes of the file the window has. */
  private start = 0
  private end = 0
  /** Where the last read has ended. */
  private position = -Infinity

  read(file: number, into: Uint8Array, position: number): Uint8Array {
    const isSequential = position >= this.position && position - this.position <= gapBytesMax
    this.position = position + into.length

    const isInWindow = position >= this.start && position + into.length <= this.end
    if (!isInWindow && !isSequential) return readAt(file, into, position)

    if (!isInWindow) {
      readAt(file, this.window, position)
      this.start = position
      this.end = position + windowBytes
    }
    into.set(this.window.subarray(position - this.start, position - this.start + into.length))
    return into
  }

  forget(): void {
    this.end = 0
    this.position = -Infinity
  }
}
