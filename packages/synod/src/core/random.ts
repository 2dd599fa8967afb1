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

/** Creates the state of a deterministic random number generator, for `choose`. */
export function seeded(seed: number): RandomState {
  // SplitMix32 spreads a small seed over the whole state.
  let s = seed | 0
  const next = (): number => {
    s = (s + 0x9e3779b9) | 0
    let t = s ^ (s >>> 16)
    t = Math.imul(t, 0x21f0aaad)
    t ^= t >>> 15
    t = Math.imul(t, 0x735a2d97)
    return (t ^ (t >>> 15)) >>> 0
  }
  // The set bit keeps the state from being all zeros, which the generator would never leave.
  return { x: next(), y: next(), z: next(), w: next() | 1 }
}

/** Returns a uniform random number in [0, 1), and advances `state`. */
export function random(state: RandomState): number {
  const t = state.x ^ (state.x << 11)
  state.x = state.y
  state.y = state.z
  state.z = state.w
  state.w = (state.w ^ (state.w >>> 19) ^ t ^ (t >>> 8)) >>> 0
  return state.w / 0x1_0000_0000
}

/** Returns a random integer in [0, alternatives), and advances `state`. */
export function choose(state: RandomState, alternatives: number): number {
  return Math.floor(random(state) * alternatives)
}
