/**
 * The state of a seeded random number generator (xorshift128, Marsaglia 2003). It gives the same numbers on every
 * platform.
 */
export interface RandomState {
  x: number
  y: number
  z: number
  w: number
}

/** Creates the state for `random` and `choose`. The same seed always gives the same numbers. */
export function seeded(seed: number): RandomState {
  // The seed is usually a small number. The SplitMix32 algorithm turns it into four well-mixed words.
  let counter = seed | 0
  const next = (): number => {
    counter = (counter + 0x9e3779b9) | 0
    let mixed = counter ^ (counter >>> 16)
    mixed = Math.imul(mixed, 0x21f0aaad)
    mixed ^= mixed >>> 15
    mixed = Math.imul(mixed, 0x735a2d97)
    return (mixed ^ (mixed >>> 15)) >>> 0
  }
  // `| 1` ensures that the state is not all zeros, from which the generator would only ever produce zeros.
  return { x: next(), y: next(), z: next(), w: next() | 1 }
}

/** Returns a uniform random number in [0, 1), and advances `state`. */
export function random(state: RandomState): number {
  const mixed = state.x ^ (state.x << 11)
  state.x = state.y
  state.y = state.z
  state.z = state.w
  state.w = (state.w ^ (state.w >>> 19) ^ mixed ^ (mixed >>> 8)) >>> 0
  return state.w / 0x1_0000_0000
}

/** Returns a random integer in [0, alternatives), and advances `state`. */
export function choose(state: RandomState, alternatives: number): number {
  return Math.floor(random(state) * alternatives)
}
