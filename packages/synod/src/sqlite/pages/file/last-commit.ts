import { frameBytes, frameHeaderBytes, pageOffsetInWal } from './frame-writer.ts'
import { readAt } from './io.ts'

const framesMax = 16

/** Holds the frames of the member's last commit if that is small, so that one read fetches all that is needed of them. */
export class LastCommit {
  private readonly buffer = new Uint8Array(framesMax * frameBytes)
  private readonly view = new DataView(this.buffer.buffer)
  private firstFrame = 0
  private count = 0

  /** Reads the frames from `first` to `last`, and calls `visit` for each. Returns false instead if they are too many. */
  load(walFile: number, first: number, last: number, visit: (frame: number, page: number) => void): boolean {
    const count = last - first + 1
    this.forget()
    if (count > framesMax) return false

    readAt(walFile, this.buffer.subarray(0, count * frameBytes), pageOffsetInWal(first) - frameHeaderBytes)
    this.firstFrame = first
    this.count = count

    for (let at = 0; at < count; at++) visit(first + at, this.view.getUint32(at * frameBytes))
    return true
  }

  /** Returns the page in a frame, or undefined if that frame is not here. It is valid until the next `load`. */
  imageIn(frame: number): Uint8Array | undefined {
    const at = frame - this.firstFrame
    if (at < 0 || at >= this.count) return undefined

    return this.buffer.subarray(at * frameBytes + frameHeaderBytes, (at + 1) * frameBytes)
  }

  forget(): void {
    this.count = 0
  }
}
