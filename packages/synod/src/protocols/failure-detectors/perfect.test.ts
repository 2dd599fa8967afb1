import { expect, test } from 'vitest'
import { initialDetectorState } from './detector.ts'
import { PerfectDetector } from './perfect.ts'
import { heartbeat, RecordingEnvironment } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// The perfect detector assumes known bounds on all delays, so it treats a silence beyond them as proof of a crash. Its
// timer `silence b` is the timeout for the process b.

const perfectOptions = { intervalMin: 50, intervalMax: 100, delayMax: 400 }

/** The detector of process a, in its first incarnation. */
function startedDetector(): { env: RecordingEnvironment; detector: PerfectDetector } {
  const env = new RecordingEnvironment('a')
  const state = { ...initialDetectorState }
  const detector = new PerfectDetector(env, ['a', 'b'], perfectOptions, () => state)
  detector.start(1)
  return { env, detector }
}

test('the timeout is the longest heartbeat interval plus the longest delay', () => {
  const { env } = startedDetector()

  expect(env.timers.get('silence b')).toBe(perfectOptions.intervalMax + perfectOptions.delayMax)
})

test('the perfect detector never withdraws a suspicion', () => {
  const { env, detector } = startedDetector()

  env.fire(detector, 'silence b')
  detector.receive(heartbeat(1), 'b')

  expect(detector.suspected).toEqual(['b'])
})
