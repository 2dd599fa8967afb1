import { hash } from 'node:crypto'
import type { Inputs } from '../commands/statements/functions.ts'

const bytesPerDraw = 4

/**
 * The time and the random numbers of one statement. Applications make tokens with `randomblob()`, so nobody may be able
 * to predict one number from the others. They are the SHA-256 hashes of a secret seed and a counter.
 */
export class SeededInputs implements Inputs {
  readonly now: number
  readonly isLocal: boolean
  /** Undefined until the statement draws a number. */
  seed: string | undefined
  private readonly source: { seed(): string }
  private block: Buffer | undefined
  private blockCount = 0
  private offset = 0

  /** `isLocal` allows the time zone of this computer. */
  constructor(source: { readonly now: number; seed(): string }, isLocal: boolean) {
    this.now = source.now
    this.isLocal = isLocal
    this.source = source
  }

  readonly random = (): number => {
    if (this.block === undefined || this.offset === this.block.length) {
      this.seed ??= this.source.seed()
      this.block = hash('sha256', `${this.blockCount} ${this.seed}`, 'buffer')
      this.blockCount++
      this.offset = 0
    }

    const drawn = this.block.readUInt32BE(this.offset)
    this.offset += bytesPerDraw
    return drawn / 2 ** 32
  }
}
