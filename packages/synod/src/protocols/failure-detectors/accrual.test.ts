import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { AccrualDetector, initialAccrualState, type AccrualOptions } from './accrual.ts'
import { arrived, noArrivals, phi, phiExponential, phiNormal, type Arrivals } from './phi.ts'
import { RecordingEnvironment, heartbeat } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// φ measures how unlikely a process's silence is: if it is alive, a silence this long has probability 10^−φ.
//
// Goal: φ matches its closed form however late a heartbeat is, and is defined before the first heartbeat. Method:
// reference values, and one detector with a manual clock.
//
// Some tests cover the pitfalls L3, L4 and L5: known mistakes, which verify/pitfalls.md lists.

const { phiNormal: published } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../testdata/closed-forms/values.json'), 'utf8'),
) as { readonly phiNormal: readonly { readonly z: number; readonly phi: number }[] }

/** Times are in milliseconds. A process is suspected once φ reaches `threshold`, which is checked every 20 ms. */
const options: AccrualOptions = {
  intervalMin: 90,
  intervalMax: 110,
  expected: 100,
  samples: 10,
  deviationMin: 5,
  lookEvery: 20,
  distribution: 'normal',
  threshold: 8,
}

/** Records a heartbeat at this time, from a process that has not restarted since its last one. */
function withHeartbeat(arrivals: Arrivals, at: number): Arrivals {
  const hasRestarted = false
  return arrived(arrivals, at, hasRestarted, options)
}

/** The statistics after `times` heartbeats that are `every` milliseconds apart. */
function regularArrivals(times: number, every: number): Arrivals {
  let arrivals = noArrivals(0, options)
  for (let i = 1; i <= times; i++) arrivals = withHeartbeat(arrivals, i * every)
  return arrivals
}

describe('φ', () => {
  test.each(published)(
    'matches the normal distribution at $z standard deviations above the mean',
    ({ z, phi: expected }) => {
      expect(phiNormal(z)).toBeCloseTo(expected, 6)
    },
  )

  test('reaches each threshold at the expected deviation', () => {
    for (const [threshold, z] of [
      [1, 1.28155],
      [2, 2.32635],
      [3, 3.09023],
      [5, 4.26489],
      [8, 5.612],
      [12, 7.03448],
    ] as const)
      expect(phiNormal(z)).toBeCloseTo(threshold, 4)

    // With an exponential distribution, the argument is the silence as a multiple of the mean.
    expect(phiExponential(18.42068)).toBeCloseTo(8, 5)
  })

  test('stays finite and accurate where the CDF rounds to 1 (L3)', () => {
    expect(phiNormal(9)).toBeCloseTo(18.9475, 3)
    expect(phiNormal(40)).toBeCloseTo(349.437, 3)
    expect(phiNormal(1e6)).toBeLessThan(Infinity)
    expect(phiNormal(-1)).toBeCloseTo(-Math.log10(0.8413447460685429), 12)
    expect(phiNormal(-40)).toBeCloseTo(0, 12)
  })

  test('uses the minimum deviation for perfectly regular heartbeats (L3)', () => {
    const arrivals = regularArrivals(30, 100)

    expect(arrivals).toMatchObject({ mean: 100, deviation: options.deviationMin })
    // A silence of 105 ms is one such deviation above the mean.
    expect(phi(arrivals, arrivals.last + 105, 'normal')).toBeCloseTo(phiNormal(1), 12)
  })

  test('has no negative variance with large timestamps (L3)', () => {
    let arrivals = noArrivals(1e15, options)

    for (const at of [1e15 + 1e8, 1e15 + 2e8, 1e15 + 3e8]) arrivals = withHeartbeat(arrivals, at)

    expect(arrivals.deviation).toBeGreaterThan(0)
  })

  test('is defined before the first heartbeat, and after only one (L4)', () => {
    for (const arrivals of [noArrivals(0, options), regularArrivals(1, 100)]) {
      // The detector begins with two assumed intervals, 75 and 125 ms, so the deviation is well above its minimum.
      expect(arrivals.deviation).toBeGreaterThan(10)
      expect(phi(arrivals, arrivals.last + 1000, 'normal')).toBeGreaterThan(8)
    }
  })

  test('records an outage as ten usual intervals', () => {
    const before = regularArrivals(30, 100)

    const after = withHeartbeat(before, before.last + 600_000)

    expect(after.intervals.at(-1)).toBe(1000)
    expect(phi(after, after.last + 2000, 'normal')).toBeGreaterThan(options.threshold)
  })

  test('does not let one outage raise the limit for the next', () => {
    let arrivals = regularArrivals(30, 100)

    for (let i = 0; i < 4; i++) arrivals = withHeartbeat(arrivals, arrivals.last + 600_000)

    expect(Math.max(...arrivals.intervals)).toBe(1000)
  })

  test('adapts to heartbeats that are always much slower than expected', () => {
    expect(regularArrivals(40, 60_000).mean).toBe(60_000)
  })

  test('ignores intervals outside the sample window', () => {
    let arrivals = regularArrivals(5, 1000)

    for (let i = 1; i <= options.samples; i++) arrivals = withHeartbeat(arrivals, 5000 + i * 100)

    expect(arrivals.intervals).toHaveLength(options.samples)
    expect(arrivals.mean).toBe(100)
  })
})

// `heartbeat(number, incarnation = 1)` is a message from a peer. The incarnation counts the peer's starts.
describe('the accrual detector', () => {
  /** The detector of process a, at time 0. Before any heartbeat, φ reaches the threshold after about 240 ms. */
  function started(): { env: RecordingEnvironment; detector: AccrualDetector } {
    const env = new RecordingEnvironment('a')
    const state = { ...initialAccrualState }
    const detector = new AccrualDetector(env, ['a', 'b', 'c'], options, () => state)
    const incarnation = 1
    detector.start(incarnation)
    return { env, detector }
  }

  /** Advances the clock to `until`, firing the polling timer on schedule. */
  function pollUntil({ env, detector }: ReturnType<typeof started>, until: number): void {
    while (env.time < until) {
      env.time += options.lookEvery
      env.fire(detector, 'look')
    }
  }

  test('suspects once φ has reached its threshold', () => {
    const a = started()
    pollUntil(a, 200)
    expect(a.detector.suspected).toEqual([])

    a.detector.receive(heartbeat(1), 'b')
    pollUntil(a, 260)

    expect(a.detector.phi('c')).toBeGreaterThan(options.threshold)
    expect(a.detector.suspected).toEqual(['c'])
  })

  test('does not count its own pause as silence from other processes (L5)', () => {
    const a = started()

    a.env.time = 100_000
    a.env.fire(a.detector, 'look')

    expect(a.detector.suspected).toEqual([])
  })

  test('notices a crash soon after its own pause, if a heartbeat is handled before the overdue check', () => {
    const a = started()
    a.env.time = 100_000
    a.detector.receive(heartbeat(1), 'b')
    a.env.fire(a.detector, 'look')

    pollUntil(a, 105_000)

    expect(a.detector.suspected).toEqual(['b', 'c'])
  })

  test('waits longer after a false suspicion', () => {
    const a = started()
    pollUntil(a, 400)
    expect(a.detector.suspected).toEqual(['b', 'c'])

    // The next 400 ms of silence are no longer enough to suspect b.
    a.detector.receive(heartbeat(1), 'b')
    pollUntil(a, 800)
    expect(a.detector.suspected).toEqual(['c'])
  })

  test("does not count a peer's downtime as a heartbeat interval (L6)", () => {
    const a = started()
    a.detector.receive(heartbeat(1, 1), 'b')

    // b returns in its second incarnation, and then falls silent.
    a.env.time = 100_000
    a.detector.receive(heartbeat(1, 2), 'b')
    a.env.time += 500

    expect(a.detector.phi('b')).toBeGreaterThan(options.threshold)
  })
})
