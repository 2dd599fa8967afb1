// Each vote has a digest, which is text in memory and bytes on the wire. `parseInt` takes several times as long as this.

/** The number that these digits of a digest spell; eight at most. */
export function numberIn(digest: string, from: number, to: number): number {
  let number = 0
  for (let at = from; at < to; at++) {
    const code = digest.charCodeAt(at)
    // The digits end with their value, and the letters with 9 less.
    number = (number << 4) | ((code & 15) + (code > 64 ? 9 : 0))
  }
  return number >>> 0
}
