import { choose, present, random, seeded, type Milliseconds, type RandomState } from '../../core/index.ts'

/**
 * The source of a simulated run's randomness. It provides a separate random stream for each purpose, so that removing
 * one fault or operation does not change the random numbers of the others.
 */
export class Draws {
  private readonly seed: number

  constructor(seed: number) {
    this.seed = seed
  }

  /** The same seed and purpose give the same stream. */
  for(purpose: string): RandomState {
    // Hashes the purpose into the seed, with a variant of FNV-1a.
    let hash = this.seed | 0
    for (let i = 0; i < purpose.length; i++) {
      hash = Math.imul(hash ^ purpose.charCodeAt(i), 0x01000193)
      hash ^= hash >>> 15
    }
    return seeded(hash)
  }
}

/**
 * A random duration in milliseconds:
 *
 * - `uniform`: between `min` and `max`.
 * - `exponential`: `min`, plus an exponentially distributed time with the given `mean`.
 * - `stragglers`: between `min` and `max`, with `straggle` added one time in 50.
 */
export type Duration =
  | { readonly kind: 'uniform'; readonly min: Milliseconds; readonly max: Milliseconds }
  | { readonly kind: 'exponential'; readonly min: Milliseconds; readonly mean: Milliseconds }
  | {
      readonly kind: 'stragglers'
      readonly min: Milliseconds
      readonly max: Milliseconds
      readonly straggle: Milliseconds
    }

const oneStragglerIn = 50

/** Returns a random time from this distribution. */
export function draw(stream: RandomState, duration: Duration): Milliseconds {
  switch (duration.kind) {
    case 'uniform':
      return duration.min + (duration.max - duration.min) * random(stream)
    case 'exponential':
      return duration.min + duration.mean * exponential(stream)
    case 'stragglers': {
      const usual = duration.min + (duration.max - duration.min) * random(stream)
      return choose(stream, oneStragglerIn) === 0 ? usual + duration.straggle : usual
    }
  }
}

/**
 * Returns an exponentially distributed number with mean 1, by comparisons alone (von Neumann 1951). A logarithm would
 * differ between platforms in its last bit, and with it the whole run.
 *
 * The result has a whole part and a fraction. Each attempt draws a candidate for the fraction, and accepts it with
 * probability e^-fraction. Each rejected attempt adds 1 to the whole part.
 */
export function exponential(stream: RandomState): number {
  for (let whole = 0; ; whole++) {
    const fraction = random(stream)

    // Draw numbers for as long as they decrease. The length of such a run is odd with probability e^-fraction.
    let runLength = 1
    let last = fraction
    for (let next = random(stream); next < last; next = random(stream)) {
      last = next
      runLength++
    }

    if (runLength % 2 === 1) return whole + fraction
  }
}

/** Returns a random number in [min, max). */
export function between(stream: RandomState, min: number, max: number): number {
  return min + (max - min) * random(stream)
}

/** Returns a random integer in [min, max]. */
export function within(stream: RandomState, min: number, max: number): number {
  return min + choose(stream, max - min + 1)
}

/** Rounds a drawn time up to a tenth of a millisecond. */
export function roundUpToTenth(time: Milliseconds): Milliseconds {
  return Math.ceil(time * 10) / 10
}

/** Returns true with this probability. */
export function chance(stream: RandomState, probability: number): boolean {
  return random(stream) < probability
}

/** Returns a random item. */
export function pick<T>(stream: RandomState, items: readonly T[]): T {
  return present(items[choose(stream, items.length)], 'the list to pick from must not be empty')
}

/** Returns a copy in random order (Fisher-Yates). */
export function shuffled<T>(stream: RandomState, items: readonly T[]): T[] {
  const result = [...items]
  for (let i = result.length - 1; i > 0; i--) {
    const j = choose(stream, i + 1)
    const a = result[i]
    const b = result[j]
    // Both indexes are in range, but the compiler cannot know that.
    if (a === undefined || b === undefined) continue
    result[i] = b
    result[j] = a
  }
  return result
}
