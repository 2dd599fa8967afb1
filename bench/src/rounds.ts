import { median } from './median.ts'

/** Measures each side once in each round, and reverses their order in every other round. Returns each side's results. */
export async function measureInTurn<Result>(
  sides: readonly (() => Promise<Result>)[],
  rounds: number,
): Promise<Result[][]> {
  const measured = sides.map((measure) => ({ measure, results: [] as Result[] }))

  for (let round = 0; round < rounds; round++) {
    const order = round % 2 === 0 ? measured : measured.toReversed()
    for (const { measure, results } of order) results.push(await measure())
  }
  return measured.map(({ results }) => results)
}

/** Divides the figures round by round, and formats the median of these ratios with the lowest and the highest. */
export function ratioWithRange(dividends: readonly number[], divisors: readonly number[]): string {
  const ratios = dividends.map((dividend, round) => dividend / (divisors[round] ?? Number.NaN))
  const lowest = Math.min(...ratios)
  const highest = Math.max(...ratios)
  return `${median(ratios).toFixed(2)} (${lowest.toFixed(2)}–${highest.toFixed(2)})`
}

/** Formats the median as the manual's tables do, such as 12,512. */
export function formatMedian(figures: readonly number[], decimals: number): string {
  return median(figures).toLocaleString('en-US', { minimumFractionDigits: decimals, maximumFractionDigits: decimals })
}
