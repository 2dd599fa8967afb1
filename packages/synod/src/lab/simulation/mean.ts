export interface Mean {
  readonly average: number
  /** The half-width of the 99.9% confidence interval, using the normal approximation. */
  readonly margin: number
}

/** 99.9% of a normal distribution lies within this many standard deviations of its mean. */
const deviations = 3.2905

/** The mean of independent samples. */
export function mean(samples: readonly number[]): Mean {
  const average = samples.reduce((sum, sample) => sum + sample, 0) / samples.length
  const variance = samples.reduce((sum, sample) => sum + (sample - average) ** 2, 0) / (samples.length - 1)
  return { average, margin: deviations * Math.sqrt(variance / samples.length) }
}
