import { present } from '../core/index.ts'
import { zeros } from './memory.ts'

const chunkBits = 16
const chunkLength = 1 << chunkBits

/**
 * A growing list of 32-bit integers, for the model checker's data on each of millions of states. It is stored in
 * chunks, so that it is never copied as a whole. An index's high bits select the chunk, and its low bits the place in
 * it.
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
