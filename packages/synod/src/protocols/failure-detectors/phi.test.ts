import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { arrived, noArrivals, phi, phiExponential, phiNormal, type ArrivalOptions, type Arrivals } from './phi.ts'

// φ measures how unlikely a process's silence is: if it is alive, a silence this long has probability 10^−φ.
//
// Goal: φ matches its closed form however late a heartbeat is, and the estimate of the interval behind it is robust
// (pitfalls L3 and L4 in verify/pitfalls.md). All times are in milliseconds.

/** Reference values of φ for a silence that is `z` standard deviations above the mean. */
const { phiNormal: published } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../testdata/closed-forms/values.json'), 'utf8'),
) as { readonly phiNormal: readonly { readonly z: number; readonly phi: number }[] }

/** Heartbeats are expected every 100 ms, and the statistics cover the last ten intervals. */
const arrivalOptions: ArrivalOptions = { expected: 100, samples: 10, deviationMin: 5 }

/** A typical value of φ at which a detector suspects a process. */
const suspicionThreshold = 8

/** Records a heartbeat at this time, from a process that has not restarted since its last one. */
function withHeartbeat(arrivals: Arrivals, at: number): Arrivals {
  const hasRestarted = false
  return arrived(arrivals, at, hasRestarted, arrivalOptions)
}

/** The statistics after `count` heartbeats that are `every` milliseconds apart. */
function regularArrivals({ count, every }: { count: number; every: number }): Arrivals {
  let arrivals = noArrivals(0, arrivalOptions)
  for (let i = 1; i <= count; i++) arrivals = withHeartbeat(arrivals, i * every)
  return arrivals
}

describe('the formula for φ', () => {
  test.each(published)(
    'matches the normal distribution at $z standard deviations above the mean',
    ({ z, phi: expected }) => {
      expect(phiNormal(z)).toBeCloseTo(expected, 6)
    },
  )

  test.each([
    { threshold: 1, z: 1.28155 },
    { threshold: 2, z: 2.32635 },
    { threshold: 3, z: 3.09023 },
    { threshold: 5, z: 4.26489 },
    { threshold: 8, z: 5.612 },
    { threshold: 12, z: 7.03448 },
  ])('reaches $threshold at $z standard deviations above the mean', ({ threshold, z }) => {
    expect(phiNormal(z)).toBeCloseTo(threshold, 4)
  })

  test('reaches 8 at 18.42 times the mean of an exponential distribution', () => {
    expect(phiExponential(18.42068)).toBeCloseTo(8, 5)
  })

  test('pitfall L3: stays finite and accurate where the CDF rounds to 1', () => {
    expect(phiNormal(9)).toBeCloseTo(18.9475, 3)
    expect(phiNormal(40)).toBeCloseTo(349.437, 3)
    expect(phiNormal(1e6)).toBeLessThan(Infinity)
  })

  test('pitfall L3: is accurate for a silence that is shorter than the mean', () => {
    const probabilityAboveMinusOne = 0.8413447460685429

    expect(phiNormal(-1)).toBeCloseTo(-Math.log10(probabilityAboveMinusOne), 12)
    expect(phiNormal(-40)).toBeCloseTo(0, 12)
  })
})

describe('the estimate of the heartbeat interval', () => {
  const outage = 600_000
  const tenUsualIntervals = 10 * arrivalOptions.expected

  test('pitfall L3: uses the minimum deviation for perfectly regular heartbeats', () => {
    const arrivals = regularArrivals({ count: 30, every: 100 })

    expect(arrivals).toMatchObject({ mean: 100, deviation: arrivalOptions.deviationMin })
    // A silence of 105 ms is one such deviation above the mean.
    expect(phi(arrivals, arrivals.last + 105, 'normal')).toBeCloseTo(phiNormal(1), 12)
  })

  test('pitfall L3: has no negative variance with large timestamps', () => {
    let arrivals = noArrivals(1e15, arrivalOptions)

    for (const at of [1e15 + 1e8, 1e15 + 2e8, 1e15 + 3e8]) arrivals = withHeartbeat(arrivals, at)

    expect(arrivals.deviation).toBeGreaterThan(0)
  })

  test('pitfall L4: is defined before the first heartbeat, and after only one', () => {
    for (const arrivals of [noArrivals(0, arrivalOptions), regularArrivals({ count: 1, every: 100 })]) {
      // The detector begins with two assumed intervals, 75 and 125 ms, so the deviation is well above its minimum.
      expect(arrivals.deviation).toBeGreaterThan(2 * arrivalOptions.deviationMin)
      expect(phi(arrivals, arrivals.last + 1000, 'normal')).toBeGreaterThan(suspicionThreshold)
    }
  })

  test('records an outage as ten usual intervals, so that the next crash is noticed soon', () => {
    const before = regularArrivals({ count: 30, every: 100 })

    const after = withHeartbeat(before, before.last + outage)

    expect(after.intervals.at(-1)).toBe(tenUsualIntervals)
    expect(phi(after, after.last + 2000, 'normal')).toBeGreaterThan(suspicionThreshold)
  })

  test('records several outages in a row as ten usual intervals each', () => {
    let arrivals = regularArrivals({ count: 30, every: 100 })

    for (let i = 0; i < 4; i++) arrivals = withHeartbeat(arrivals, arrivals.last + outage)

    expect(Math.max(...arrivals.intervals)).toBe(tenUsualIntervals)
  })

  test('adapts to heartbeats that are always much slower than expected', () => {
    expect(regularArrivals({ count: 40, every: 60_000 }).mean).toBe(60_000)
  })

  test('ignores intervals outside the sample window', () => {
    let arrivals = regularArrivals({ count: 5, every: 1000 })

    for (let i = 0; i < arrivalOptions.samples; i++) arrivals = withHeartbeat(arrivals, arrivals.last + 100)

    expect(arrivals.intervals).toHaveLength(arrivalOptions.samples)
    expect(arrivals.mean).toBe(100)
  })
})
