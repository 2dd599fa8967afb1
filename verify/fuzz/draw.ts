import { choose, random, seeded, type RandomState } from '../../packages/synod/src/core/index.ts'

/** Random numbers that depend only on the seed and the number of the input. */
export class Draw {
  private readonly state: RandomState

  constructor(seed: number, index: number) {
    this.state = seeded((seed ^ Math.imul(index, 0x9e3779b1)) | 0)
  }

  /** Returns an integer in [0, alternatives). */
  below(alternatives: number): number {
    return choose(this.state, alternatives)
  }

  chance(probability: number): boolean {
    return random(this.state) < probability
  }

  of<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)]
    if (item === undefined) throw new Error('there is nothing to draw from')
    return item
  }

  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.below(256))
  }
}

const boundaryValues = [0, 1, 2, 0x7f, 0x80, 0xfe, 0xff, 0x7fff, 0x8000, 0xffff, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff]

/** Makes a few random edits; some insert a part of another input from `corpus`. */
export function mutate(draw: Draw, original: Uint8Array, corpus: readonly Uint8Array[]): Uint8Array {
  let bytes = original
  const edits = draw.chance(0.1) ? 0 : 1 + draw.below(draw.chance(0.2) ? 40 : 4)
  for (let i = 0; i < edits; i++) bytes = edit(draw, bytes, corpus)
  return bytes
}

/** Returns a copy of `bytes` with one random edit, mostly at position `at` or in the range from `at` to `to`. */
function edit(draw: Draw, bytes: Uint8Array, corpus: readonly Uint8Array[]): Uint8Array {
  const at = draw.below(bytes.length + 1)
  const to = Math.min(bytes.length, at + 1 + draw.below(draw.chance(0.3) ? 400 : 8))
  const copy = Uint8Array.from(bytes)

  switch (draw.below(14)) {
    case 0: // Flip a bit.
      if (at < copy.length) copy[at] = (copy[at] ?? 0) ^ (1 << draw.below(8))
      return copy
    case 1: // Set a byte to a boundary value.
      if (at < copy.length) copy[at] = draw.of(boundaryValues)
      return copy
    case 2: // Set four bytes to a boundary value, in either byte order.
      if (at + 4 <= copy.length) new DataView(copy.buffer).setUint32(at, draw.of(boundaryValues), draw.chance(0.5))
      return copy
    case 3: // Delete the range.
      return joined(bytes.subarray(0, at), bytes.subarray(to))
    case 4: // Repeat the range.
      return joined(bytes.subarray(0, to), bytes.subarray(at))
    case 5: // Insert random bytes.
      return joined(bytes.subarray(0, at), draw.bytes(draw.below(20)), bytes.subarray(at))
    case 6: // Truncate.
      return bytes.subarray(0, at)
    case 7: {
      // Insert a part of another input, or replace the range with it.
      const other = draw.of(corpus)
      const from = draw.below(other.length + 1)
      const part = other.subarray(from, from + draw.below(200))
      return joined(bytes.subarray(0, at), part, bytes.subarray(draw.chance(0.5) ? at : to))
    }
    case 8: // Fill the range with one value.
      return copy.fill(draw.of([0, 0xff, 0x80]), at, to)
    default:
      overwrite(draw, copy)
      return copy
  }
}

/** Changes a few bytes in place, for formats in which moving the bytes would make everything after the edit invalid. */
export function overwrite(draw: Draw, bytes: Uint8Array): void {
  for (let edits = 1 + draw.below(2); edits > 0 && bytes.length > 0; edits--) {
    const at = draw.below(bytes.length)
    const value = draw.of([(bytes[at] ?? 0) ^ (1 << draw.below(8)), draw.of(boundaryValues), draw.below(16)])
    bytes.fill(value, at, at + draw.of([1, 1, 1, 4, 8]))
  }
}

/** Splits the bytes as a socket or a file might deliver them. */
export function pieces(draw: Draw, bytes: Uint8Array): Uint8Array[] {
  const all: Uint8Array[] = []
  for (let at = 0; at < bytes.length; at += all.at(-1)?.length ?? 0)
    all.push(bytes.subarray(at, at + 1 + draw.below(draw.of([3, 60, 2000]))))
  return all
}

export function joined(...parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts))
}
