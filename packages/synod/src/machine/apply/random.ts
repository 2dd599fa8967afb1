/**
 * The sources behind `context.random()`, and behind SQL's `random()` and `randomblob()`. Each returns numbers in [0, 1)
 * with 32 random bits. Replaying a log must produce the same numbers in every release, so the computations must never
 * change.
 *
 * @module
 */
import { encodeUtf8, random, seeded, sha256Compress, sha256Start, sha256Words } from '../../core/index.ts'
import type { RandomState } from '../../core/index.ts'
import type { RunOperation } from '../log/operations.ts'

const wordsPerHash = 8

/**
 * Returns a source whose numbers reveal nothing about each other, or about the seed. They are the words of
 * SHA-256(SHA-256(seed), counter), where the counter has 32 bits and starts at 0.
 *
 * Most commands draw nothing, so `seed` is called only for the first number.
 */
export function secretRandom(seed: () => string): () => number {
  let hashes: CounterHashes | undefined

  return () => {
    hashes ??= new CounterHashes(seed())
    return hashes.nextWord() / 2 ** 32
  }
}

/** `randomblob` needs a word for each of its bytes, so this hashes one padded block in place. */
class CounterHashes {
  /** The key, the counter and SHA-256's padding, followed by the space that `sha256Compress` works in. */
  private readonly block = new Int32Array(64)
  private readonly hash = new Int32Array(wordsPerHash)
  private drawn = 0

  constructor(seed: string) {
    const messageBits = 32 * (wordsPerHash + 1)

    this.block.set(sha256Words(encodeUtf8(seed)))
    this.block[wordsPerHash + 1] = 0x8000_0000
    this.block[15] = messageBits
  }

  nextWord(): number {
    const position = this.drawn % wordsPerHash
    if (position === 0) {
      this.block[wordsPerHash] = this.drawn / wordsPerHash
      sha256Compress(this.hash, sha256Start, this.block)
    }

    // Count the word only now, because the call above may overflow the stack.
    this.drawn++
    return (this.hash[position] ?? 0) >>> 0
  }
}

/** Returns a source that repeats the numbers which a run's command has drawn on the leader. */
export function randomOfRun({ seed, stamp, time }: Pick<RunOperation, 'seed' | 'stamp' | 'time'>): () => number {
  return seed === undefined ? predictableRandom(stamp, time) : secretRandom(() => seed)
}

/**
 * Returns the random source of the command with this number and time, below the rule `secretRandom`. Four of its
 * numbers give away all later ones.
 */
export function predictableRandom(commandNumber: number, now: number): () => number {
  let state: RandomState | undefined

  return () => {
    // Most commands never ask, so the generator is seeded on first use.
    if (state === undefined) {
      const fromCommand = seeded(commandNumber)
      // A seed has 32 bits.
      const fromTime = seeded(now % 2 ** 32)
      // A generator's state is four words. Mix the words of both states. A generator whose words are all zero would
      // never change, which the `| 1` prevents.
      state = {
        x: fromCommand.x,
        y: fromCommand.y ^ fromTime.z,
        z: fromCommand.z ^ fromTime.y,
        w: (fromCommand.w ^ fromTime.x) | 1,
      }
    }
    return random(state)
  }
}
