import { assert, present } from '../../core/index.ts'
import { LimitReached, type Meter } from '../limits.ts'

/** The usual length of a chunk, in 32-bit words. */
const chunkWords = 1 << 16

/** The length that the first chunk begins with, because most histories need little of it. */
const firstChunkWords = 512

/**
 * Append-only memory for many small runs of 32-bit words, which would take far more space as separate objects. It grows
 * by whole chunks, and charges them to the search's meter.
 *
 * An _address_ is the chunk's index times `chunkLength`, plus the offset in that chunk. The word at an address is
 * `chunkOf(address)[offsetOf(address)]`.
 */
export class WordArena {
  private readonly meter: Meter
  private readonly chunks: Int32Array[] = []
  /** A power of two, so that a bit mask extracts an address's offset. */
  private readonly chunkLength: number
  /** The number of words that are in use in the last chunk. */
  private used: number

  /** `allocationWordsMax` is the most that one call of `allocate` will ask for. */
  constructor(allocationWordsMax: number, meter: Meter) {
    this.meter = meter
    let length = chunkWords
    while (length < allocationWordsMax) length *= 2
    this.chunkLength = length
    // There is no chunk yet. Counting it as full makes the first allocation create one.
    this.used = length
  }

  /** Reserves consecutive words in one chunk, and returns their address. */
  allocate(words: number): number {
    assert(words <= this.chunkLength, 'an entry must fit into a chunk')
    if (this.used + words > this.chunkLength) {
      // Addresses are stored as signed 32-bit integers.
      if ((this.chunks.length + 1) * this.chunkLength > 0x7fff_ffff) throw new LimitReached('memory')
      const length = this.chunks.length === 0 ? Math.min(this.chunkLength, firstChunkWords) : this.chunkLength
      this.meter.take(Int32Array.BYTES_PER_ELEMENT * length)
      this.chunks.push(new Int32Array(length))
      this.used = 0
    }

    const address = (this.chunks.length - 1) * this.chunkLength + this.used
    this.used += words
    if (this.chunks.length === 1) this.growFirstChunk()
    return address
  }

  chunkOf(address: number): Int32Array {
    return present(this.chunks[Math.floor(address / this.chunkLength)], 'a position must be inside a chunk')
  }

  offsetOf(address: number): number {
    return address & (this.chunkLength - 1)
  }

  /** Enlarges the first chunk, which began small, if it no longer holds the words in use. */
  private growFirstChunk(): void {
    const first = present(this.chunks[0], 'the first chunk must exist')
    if (this.used <= first.length) return

    let { length } = first
    while (length < this.used) length *= 2
    this.meter.take(Int32Array.BYTES_PER_ELEMENT * length)
    const larger = new Int32Array(length)
    larger.set(first)
    this.chunks[0] = larger
    this.meter.release(first.byteLength)
  }
}
