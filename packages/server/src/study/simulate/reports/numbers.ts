import { grouped } from 'synod/internal/simulator'

/** Formats a number for a report, with more decimals the smaller it is: 123, 4.5, 0.67, 0.089. */
export function rough(value: number): string {
  return grouped(value, decimalsFor(value))
}

function decimalsFor(value: number): number {
  if (value === 0 || value >= 10) return 0
  if (value >= 1) return 1
  return value >= 0.1 ? 2 : 3
}

/** The middle value, or the mean of the two in the middle; undefined if there are none. */
export function median(values: readonly number[]): number | undefined {
  const sorted = values.toSorted((a, b) => a - b)
  const low = sorted[Math.floor((sorted.length - 1) / 2)]
  const high = sorted[Math.floor(sorted.length / 2)]
  return low === undefined || high === undefined ? undefined : (low + high) / 2
}
