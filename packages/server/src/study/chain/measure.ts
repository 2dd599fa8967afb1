import { setImmediate as nextTick } from 'node:timers/promises'
import { grouped } from 'synod/internal/simulator'
import { mean } from 'synod/internal/lab'
import type { Mean } from 'synod/internal/lab'
import { ProgressLine } from '../../terminal/progress-line.ts'

// Estimates a value from random trials, with its margin of error, and formats the result for `synod chain attack`.

/** `measure` splits its trials into this many groups, and computes the margin of error from the groups' means. */
export const groupCount = 100
/** After this many trials, `measure` yields to the event loop, so that the progress line can update. */
const samplesPerTick = 500

/**
 * Runs `draw` about `count` times, and returns the mean of its results. `unit` names the trials in the progress line.
 */
export async function measure(count: number, unit: string, draw: () => number): Promise<Mean> {
  const means: number[] = []
  let done = 0
  const progress = new ProgressLine(() => `${grouped(done)} of ${grouped(count)} ${unit}`)

  try {
    const perGroup = Math.ceil(count / groupCount)
    for (let group = 0; group < groupCount; group++) {
      let sum = 0
      for (let i = 0; i < perGroup; i++) {
        sum += draw()
        done++
        if (done % samplesPerTick === 0) await nextTick()
      }
      means.push(sum / perGroup)
    }
  } finally {
    progress.end()
  }

  return mean(means)
}

/**
 * The sum of `parts` divided by the sum of `wholes`. Both have one element for each independent round.
 *
 * The margin of error of a ratio is estimated by the "delta method". For each round, take how far its part is from what
 * the overall ratio predicts for its whole, relative to the average whole. The margin of those deviations is the
 * result.
 */
export function ratio(parts: readonly number[], wholes: readonly number[]): Mean {
  const averageWhole = mean(wholes).average
  const overallRatio = mean(parts).average / averageWhole
  const deviations = parts.map((part, i) => (part - overallRatio * (wholes[i] ?? 0)) / averageWhole)
  return { average: overallRatio, margin: mean(deviations).margin }
}

export function withMargin({ average, margin }: Mean): string {
  return `${percent(average)} ± ${percent(margin).trim()}`
}

/** Padded to a fixed width for tables. Running text trims the padding. */
export function percent(part: number): string {
  return `${(100 * part).toFixed(2).padStart(5)} %`
}
