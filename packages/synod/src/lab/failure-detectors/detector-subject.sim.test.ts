import { describe, expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { detectorSettings } from './detector-settings.ts'
import { detectorSubject, perfectDetectorSubject } from './detector-subject.ts'

// Once the faults end, each failure detector has the properties of its class: it suspects the crashed processes, and
// not the connected ones. The perfect detector must also be accurate at all times. The tests are random simulated runs.

/** One detector of each kind, by its name in `detectorSettings`. The number is its timeout, or its threshold for φ. */
const kinds = ['heartbeat 300 ms', 'ring 300 ms', 'gossip 300 ms', 'φ normal 8', 'φ exponential 8']

describe('once the faults end, the connected processes', () => {
  test.each(kinds)('suspect crashed processes, but not each other: %s', (name) => {
    const settings = detectorSettings.find((candidate) => candidate.name === name)
    for (const seed of [1, 2]) {
      const plan = { ...drawPlan(detectorSubject, seed, { duration: 30_000 }), settings }

      const { violation, progress, figures, checks } = simulate(detectorSubject, plan)

      expect(violation).toBe(undefined)
      // The liveness check has run and passed.
      expect(progress?.took).toBeGreaterThan(0)
      // True means that the run reached the situation that this check examines.
      expect(checks?.get('a crash is detected in time')).toBe(true)
      // Detection time, mistake rate and mistake duration were each measured under this detector's name.
      expect(figures.map(({ series }) => series)).toEqual([name, name, name])
    }
  })
})

test('the perfect detector makes no mistake while the delay bound holds', () => {
  for (let seed = 1; seed <= 2; seed++) {
    const { violation } = simulate(perfectDetectorSubject, drawPlan(perfectDetectorSubject, seed))

    expect(violation).toBe(undefined)
  }
})

test('the perfect detector violates strong accuracy if the delay bound is exceeded', () => {
  const plan = drawPlan(perfectDetectorSubject, 1, { without: 'all', nodes: 3, duration: 30_000 })
  // The messages of a are lost for 8 s, and the detector assumes that none is more than 6 s late.
  const partition = { type: 'partition', shape: 'mute', at: 5000, for: 8000, links: ['a>b', 'a>c'] } as const

  const { violation } = simulate(perfectDetectorSubject, { ...plan, faults: [partition] })

  expect(violation?.invariant).toBe('strong accuracy')
})
