import { free } from '../sql/free.ts'
import { LargeBody } from './large-body.ts'

/** A piece of a response. */
export type Part = string | Uint8Array

const chunkLength = 2 ** 16

/** Collects the text of a response. A long one leaves the heap in chunks, so that no large string is ever made or copied. */
export class Output {
  /** The number of characters that `add` has got. */
  length = 0
  private readonly chunks: Uint8Array[] = []
  private pending = ''

  add(text: string): void {
    this.length += text.length
    this.pending += text
    if (this.pending.length > chunkLength) this.flush()
  }

  addParts(parts: readonly Part[]): void {
    for (const part of parts) {
      if (typeof part === 'string') {
        this.add(part)
      } else {
        this.flush()
        this.chunks.push(part)
      }
    }
  }

  private flush(): void {
    this.chunks.push(Buffer.from(this.pending))
    this.pending = ''
  }

  get parts(): Part[] {
    return [...this.chunks, this.pending]
  }

  /** This uses up the parts that were added. */
  toBytes(): Uint8Array {
    const last = Buffer.from(this.pending)
    if (this.chunks.length === 0) return last

    // The garbage collector would let the chunks of several responses pile up. A small one shares its buffer.
    const chunks = [...this.chunks, last]
    const body = new LargeBody(chunks.reduce((sum, { length }) => sum + length, 0))
    for (const chunk of chunks) {
      body.add(chunk)
      if (chunk.length > Buffer.poolSize) free(chunk)
    }
    return body.bytes
  }
}
