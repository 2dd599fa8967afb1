import { hash } from 'node:crypto'
import { present } from '../../core/index.ts'
import type { Inputs } from '../../sqlite/commands/statements/functions.ts'

const bytesPerDraw = 4

/**
 * The time and the random numbers of one statement. Applications make tokens with `randomblob()`, so nobody may be able
 * to predict one number from the others. They are the SHA-256 hashes of a secret seed and a counter.
 */
export class SeededInputs implements Inputs {
  readonly now: number
  private readonly seed: string | undefined
  private block: Buffer | undefined
  private blockCount = 0
  private offset = 0

  constructor(now: number, seed: string | undefined) {
    this.now = now
    this.seed = seed
  }

  readonly random = (): number => {
    if (this.block === undefined || this.offset === this.block.length) {
      const seed = present(this.seed, 'a replayed statement draws random numbers only if it did at first')
      this.block = hash('sha256', `${this.blockCount} ${seed}`, 'buffer')
      this.blockCount++
      this.offset = 0
    }

    const drawn = this.block.readUInt32BE(this.offset)
    this.offset += bytesPerDraw
    return drawn / 2 ** 32
  }
}
