import { StorageFailure } from '../../../machine/index.ts'
import { frameBytes, frameOffsetInWal } from './frame-writer.ts'
import { readUpTo, writeAt } from './io.ts'

const framesPerCopy = 256

/** Copies a WAL's header and its first `frames` frames to another file, unchecked. Returns the page of each frame. */
export function copyWal(from: number, to: number, frames: number): number[] {
  const buffer = Buffer.allocUnsafeSlow(framesPerCopy * frameBytes)
  const copy = (position: number, bytes: number): void => {
    const chunk = buffer.subarray(0, bytes)
    if (readUpTo(from, chunk, position) < bytes) throw new StorageFailure('the WAL was truncated')
    writeAt(to, chunk, position)
  }
  copy(0, frameOffsetInWal(1))

  const pages: number[] = []
  while (pages.length < frames) {
    const count = Math.min(framesPerCopy, frames - pages.length)
    copy(frameOffsetInWal(pages.length + 1), count * frameBytes)

    for (let at = 0; at < count; at++) pages.push(buffer.readUInt32BE(at * frameBytes))
  }
  return pages
}
