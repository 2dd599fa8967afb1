import { encodeUtf8, random, type RandomState } from '../../core/index.ts'
import { sha256Words } from '../../core/sha256.ts'
import type { CommandInputs } from '../../machine/index.ts'

/** The clock advances by a millisecond after this many readings, so that a loop that waits for it ends. */
const readingsPerMs = 1000
const sha256Bytes = 32

/**
 * The times and random values of one command. They become part of the replicated state, so they must never change. Each
 * function has its own sequence, and none of them affects `CommandContext.random`.
 */
export class Draws {
  readonly inputs: CommandInputs
  private readings = 0
  private numbers: RandomState | undefined
  /** How many blocks each named sequence has used. */
  private blocks: Map<string, number> | undefined

  constructor(inputs: CommandInputs) {
    this.inputs = inputs
  }

  /** Whether the command has read the clock or drawn a random value. */
  get isUsed(): boolean {
    return this.readings > 0 || this.blocks !== undefined
  }

  /** Returns undefined if the command has no time, in which case the real clock applies. */
  now(): number | undefined {
    const { time } = this.inputs
    return time === undefined ? undefined : time + Math.floor(this.readings++ / readingsPerMs)
  }

  /** Returns a number in [0, 1) with 53 random bits. */
  number(): number {
    if (this.numbers === undefined) {
      const [x = 0, y = 0, z = 0, w = 0] = this.block('number')
      // The generator's state must not be all zeros.
      this.numbers = { x, y, z, w: w | 1 }
    }

    // Each call of `random` gives 32 bits. The first supplies the upper 21 of the 53, and the second the rest.
    return (Math.floor(random(this.numbers) * 2 ** 21) + random(this.numbers)) / 2 ** 21
  }

  /** Fills `bytes` from the named sequence, and returns them. They do not reveal the seed, and depend on it. */
  fill(sequence: string, bytes: Uint8Array): Uint8Array {
    for (let at = 0; at < bytes.length; at += sha256Bytes) {
      // Copy the block's words, each with its highest byte first.
      const words = this.block(sequence)
      for (let i = 0; i < sha256Bytes && at + i < bytes.length; i++)
        bytes[at + i] = (words[i >> 2] ?? 0) >>> (24 - 8 * (i % 4))
    }
    return bytes
  }

  /** Returns the next 256 bits of a sequence: a hash of the seed, the command, the sequence's name and a counter. */
  private block(sequence: string): Int32Array {
    this.blocks ??= new Map()
    const count = this.blocks.get(sequence) ?? 0
    this.blocks.set(sequence, count + 1)
    return sha256Words(encodeUtf8(`${this.inputs.seed} ${this.inputs.command} ${sequence} ${count}`))
  }
}
