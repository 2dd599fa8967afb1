import { describe, expect, test } from 'vitest'
import { AccrualDetector, initialAccrualState, type AccrualOptions } from './accrual.ts'
import { heartbeat, RecordingEnvironment } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// φ measures how unlikely a process's silence is: if it is alive, a silence this long has probability 10^−φ.
//
// Goal: the accrual detector suspects a process once φ reaches the threshold, and is not misled by pauses or restarts
// (pitfalls L5 and L6 in verify/pitfalls.md). Method: one detector with a manual clock.

/**
 * Times are in milliseconds. A process is suspected once φ reaches `threshold`, which is checked every 20 ms.
 *
 * Until the detector has measured any heartbeat intervals, it assumes the `expected` 100 ms, with a standard deviation
 * of 25 ms. A φ of 8 is 5.6 standard deviations above the mean, so it is reached after a silence of about 240 ms.
 */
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

// `heartbeat(sequence, incarnation = 1)` is a message from a peer. The incarnation counts the peer's starts.
describe('the accrual detector', () => {
  /** The detector of process a, at time 0. It watches b and c. */
  function started(): { env: RecordingEnvironment; detector: AccrualDetector } {
    const env = new RecordingEnvironment('a')
    const state = { ...initialAccrualState }
    const detector = new AccrualDetector(env, ['a', 'b', 'c'], options, () => state)
    const incarnation = 1
    detector.start(incarnation)
    return { env, detector }
  }

  /** Advances the clock to `until`, and fires the timer `look`, at which the detector checks φ, on schedule. */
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

  test('pitfall L5: does not count its own pause as silence from other processes', () => {
    const a = started()

    // The check is 100 seconds late.
    a.env.time = 100_000
    a.env.fire(a.detector, 'look')

    expect(a.detector.suspected).toEqual([])
  })

  test('notices a crash soon after its own pause, if a heartbeat is handled before the overdue check', () => {
    const a = started()
    a.env.time = 100_000
    a.detector.receive(heartbeat(1), 'b')
    a.env.fire(a.detector, 'look')

    // Neither b nor c is heard from again. Had the pause counted as a heartbeat interval, 5 seconds would be too few.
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

    // b returns in its second incarnation, and then falls silent. Had its downtime counted as a heartbeat interval, a
    // silence of 500 ms would look normal.
    a.env.time = 100_000
    a.detector.receive(heartbeat(1, 2), 'b')
    a.env.time += 500

    expect(a.detector.phi('b')).toBeGreaterThan(options.threshold)
  })
})
