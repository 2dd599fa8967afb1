import type { ChainReader } from 'synod/internal/chain/bitcoin'

// `synod chain verify` reads Bitcoin block headers from files, and this finds the heights that those files lack. The
// `ChainReader` has sorted the headers into segments, each of which runs without a gap from `start` to `best`.

/** A range of heights, including both ends. */
interface Gap {
  readonly from: number
  readonly to: number
}

/** The heights that are missing before and between the segments whose heights are known. */
export function gapsOf({ segments }: ChainReader): Gap[] {
  const gaps: Gap[] = []
  const known = segments.filter(({ heightsKnown }) => heightsKnown)

  let firstUncovered = 0
  for (const { start, best } of known.toSorted((a, b) => a.start.height - b.start.height)) {
    if (start.height > firstUncovered) gaps.push({ from: firstUncovered, to: start.height - 1 })
    firstUncovered = Math.max(firstUncovered, best.height + 1)
  }
  return gaps
}

export function gapsText(gaps: readonly Gap[]): string {
  return gaps.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(', ')
}
