import { exp, ln, lnErfc, type Milliseconds } from '../../core/index.ts'

// The statistics behind `AccrualDetector`. It records the intervals between a process's heartbeats, fits a distribution
// to them, and computes φ, a measure of how unlikely the current silence is.

/** The assumed distribution of the times between heartbeats. */
export type Distribution = 'normal' | 'exponential'

/** The recent heartbeats from one process. */
export interface Arrivals {
  /** The local time of the last heartbeat or, before the first one, of the detector's start. */
  readonly last: Milliseconds
  /** The intervals between heartbeats, oldest first. */
  readonly intervals: readonly Milliseconds[]
  readonly mean: Milliseconds
  readonly deviation: Milliseconds
}

/** How `AccrualDetector` estimates the intervals between heartbeats. */
export interface ArrivalOptions {
  /** The interval assumed before any is observed, in milliseconds, with a standard deviation of a quarter of it. */
  readonly expected: Milliseconds
  /** The number of recent intervals to keep. */
  readonly samples: number
  /**
   * Lower limit for the standard deviation, in milliseconds. Without it, the slightest delay in very regular heartbeats
   * would cause a suspicion.
   */
  readonly deviationMin: Milliseconds
}

/**
 * The state before any heartbeat: two assumed intervals, a quarter below and above the expected one. A single interval
 * would have no deviation, and without any interval no process could be suspected.
 */
export function noArrivals(now: Milliseconds, options: ArrivalOptions): Arrivals {
  const { expected } = options
  return withStatistics(now, [expected * 0.75, expected * 1.25], options)
}

/** The longest interval that is recorded, as a multiple of the usual one. */
const outageFactor = 10

/** Records a heartbeat. If the process has restarted since its last one, the interval is downtime and is ignored. */
export function arrived(
  arrivals: Arrivals,
  now: Milliseconds,
  hasRestarted: boolean,
  options: ArrivalOptions,
): Arrivals {
  if (hasRestarted) return { ...arrivals, last: now }

  const interval = capped(Math.max(0, now - arrivals.last), arrivals.intervals, options)
  const recent = [...arrivals.intervals, interval].slice(-options.samples)
  return withStatistics(now, recent, options)
}

/**
 * Limits an interval to `outageFactor` times the usual one. Recorded in full, one partition of ten minutes would raise
 * the deviation to a minute, and the next crash would go unnoticed for several minutes.
 *
 * The usual interval is the median of the recent ones. A few outages do not move the median, but heartbeats that are
 * always slow do, so the detector still adapts to those. The usual interval is never taken to be less than the expected
 * one, because heartbeats that arrive in a burst have a median of 0.
 */
function capped(interval: Milliseconds, recent: readonly Milliseconds[], { expected }: ArrivalOptions): Milliseconds {
  // An interval this short is within the limit whatever the median is, which saves the sorting.
  if (interval <= outageFactor * expected) return interval

  const sorted = recent.toSorted((a, b) => a - b)
  const median = sorted[Math.floor((sorted.length - 1) / 2)] ?? expected
  return Math.min(interval, outageFactor * Math.max(median, expected))
}

/**
 * Discounts a period of `by` milliseconds in which the detector could not receive anything. The last heartbeat is taken
 * to have arrived that much later, so that the period does not count as silence.
 */
export function later(arrivals: Arrivals, by: Milliseconds): Arrivals {
  return { ...arrivals, last: arrivals.last + by }
}

/** Computes the mean and standard deviation. It sums squared differences, because E[x²] − E[x]² could round below 0. */
function withStatistics(
  last: Milliseconds,
  intervals: readonly Milliseconds[],
  { deviationMin }: ArrivalOptions,
): Arrivals {
  let sum = 0
  for (const interval of intervals) sum += interval
  const mean = sum / intervals.length

  let squares = 0
  for (const interval of intervals) squares += (interval - mean) * (interval - mean)
  const deviation = Math.max(deviationMin, Math.sqrt(squares / intervals.length))

  return { last, intervals, mean, deviation }
}

/** φ: if a heartbeat comes at all, it comes later than now with probability 10^−φ (Hayashibara and others 2004). */
export function phi({ last, mean, deviation }: Arrivals, now: Milliseconds, distribution: Distribution): number {
  const silence = Math.max(0, now - last)
  return distribution === 'normal' ? phiNormal((silence - mean) / deviation) : phiExponential(silence / mean)
}

/**
 * φ for a silence that is `z` standard deviations longer than the mean of a normal distribution. The probability of an
 * even longer one is the distribution's tail, ½ erfc(z/√2), and φ is −log₁₀ of that.
 *
 * Computed as 1 minus the cumulative probability, the tail would round to 0 from z = 8.3 on, and φ would be infinite.
 * So this works with the tail's logarithm directly.
 */
export function phiNormal(z: number): number {
  const distanceFromMean = z < 0 ? -z : z
  const lnTail = lnErfc(distanceFromMean * Math.SQRT1_2) - Math.LN2
  // `lnTail` is for the absolute value of z. The distribution is symmetric, so for a negative z take the complement.
  const lnProbability = z < 0 ? ln(1 - exp(lnTail)) : lnTail
  return -lnProbability / Math.LN10
}

/** φ for an exponential distribution: −log₁₀ e^(−means), where `means` is the silence divided by the mean interval. */
export function phiExponential(means: number): number {
  return means / Math.LN10
}
