import { present } from '../core/index.ts'
import { zeros } from './memory.ts'

const chunkBits = 16
const chunkLength = 1 << chunkBits

/**
 * A growing list of 32-bit integers, in which the model checker keeps a number for each of millions of states. The list
 * is stored in chunks, so that growing never copies it. The high bits of an index select the chunk, and the low bits
 * select the element within that chunk.
 */
export class Numbers {
  private readonly chunks: Int32Array[] = []
  private count = 0

  get length(): number {
    return this.count
  }

  push(value: number): void {
    this.reserve(1)
    const chunk = present(this.chunks[this.count >>> chunkBits], 'the last chunk must be allocated')
    chunk[this.count & (chunkLength - 1)] = value
    this.count++
  }

  /** Reserves memory for `more` further integers. */
  reserve(more: number): void {
    while (this.chunks.length * chunkLength < this.count + more) this.chunks.push(zeros(chunkLength))
  }

  at(index: number): number {
    return present(this.chunks[index >>> chunkBits]?.[index & (chunkLength - 1)], 'the index must be within the list')
  }

  set(index: number, value: number): void {
    const chunk = present(this.chunks[index >>> chunkBits], 'the index must be within the list')
    chunk[index & (chunkLength - 1)] = value
  }
}
