import { encodeUtf8, random, type RandomState } from '../../core/index.ts'
import { sha256Words } from '../../core/sha256.ts'
import type { CommandInputs } from '../../machine/index.ts'

/** The clock advances by a millisecond after this many readings, so that a loop that waits for it ends. */
const readingsPerMs = 1000
const sha256Bytes = 32

/**
 * Supplies one command with times and random values, computed from its `inputs`, so that every member gets the same
 * ones. The values end up in the replicated state, so the way they are computed must never change.
 *
 * Random values come from named _sequences_, such as 'number' for `Math.random` and 'uuid' for `randomUUID`. Drawing
 * from one sequence affects neither the others nor the `random` function in the command's context.
 */
export class Draws {
  readonly inputs: CommandInputs
  private clockReadings = 0
  /** The state of the fast generator behind `number`, which is seeded on first use. */
  private generator: RandomState | undefined
  /** How many blocks of 256 bits each sequence has used. Created on first use, since most commands draw nothing. */
  private blockCounts: Map<string, number> | undefined

  constructor(inputs: CommandInputs) {
    this.inputs = inputs
  }

  /** Returns undefined if the command has no time, in which case the real clock applies. */
  now(): number | undefined {
    const { time } = this.inputs
    return time === undefined ? undefined : time + Math.floor(this.clockReadings++ / readingsPerMs)
  }

  /** Returns a number in [0, 1) with 53 random bits. */
  number(): number {
    if (this.generator === undefined) {
      const [x = 0, y = 0, z = 0, w = 0] = this.nextBlock('number')
      // The generator's state must not be all zeros.
      this.generator = { x, y, z, w: w | 1 }
    }

    // `random` returns a fraction with 32 random bits. Take 21 bits from one call, and append all 32 of a second call.
    const upper21Bits = Math.floor(random(this.generator) * 2 ** 21)
    return (upper21Bits + random(this.generator)) / 2 ** 21
  }

  /**
   * Fills `bytes` from the named sequence, and returns `bytes`. The random bytes come straight from SHA-256, so someone
   * who sees them cannot derive the seed.
   */
  fill(sequence: string, bytes: Uint8Array): Uint8Array {
    for (let at = 0; at < bytes.length; at += sha256Bytes) {
      // A block is eight 32-bit words. Copy them in order, each with its highest byte first.
      const words = this.nextBlock(sequence)
      for (let i = 0; i < sha256Bytes && at + i < bytes.length; i++) {
        const word = words[i >> 2] ?? 0
        const byteInWord = i % 4
        bytes[at + i] = word >>> (24 - 8 * byteInWord)
      }
    }
    return bytes
  }

  /** Returns the next 256 bits of a sequence: a hash of the seed, the command, the sequence's name and a counter. */
  private nextBlock(sequence: string): Int32Array {
    this.blockCounts ??= new Map()
    const count = this.blockCounts.get(sequence) ?? 0
    this.blockCounts.set(sequence, count + 1)
    return sha256Words(encodeUtf8(`${this.inputs.seed} ${this.inputs.command} ${sequence} ${count}`))
  }
}
