import { describe, expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { DetectorQuality } from './detector-quality.ts'
import { detectorSettings, detectorSubject, perfectDetectorSubject } from './detector-subject.ts'

// Goal: once the faults end, each detector has the properties of its class, and its quality is measured correctly.
// Method: random runs for each kind of detector, and one small scripted history.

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
  for (let seed = 1; seed <= 4; seed++) {
    const { violation } = simulate(perfectDetectorSubject, drawPlan(perfectDetectorSubject, seed))

    expect(violation).toBe(undefined)
  }
})

test('the perfect detector violates strong accuracy if the delay bound is exceeded', () => {
  const plan = drawPlan(perfectDetectorSubject, 1, { without: 'all', nodes: 3, duration: 30_000 })
  const partition = { type: 'partition', shape: 'mute', at: 5000, for: 8000, links: ['a>b', 'a>c'] } as const

  const { violation } = simulate(perfectDetectorSubject, { ...plan, faults: [partition] })

  expect(violation?.invariant).toBe('strong accuracy')
})

test('detection time, mistake rate and mistake duration are measured correctly', () => {
  const quality = new DetectorQuality(['a', 'b'])
  const up = new Set(['a', 'b'])
  // Records whom a suspects at the time `now`, and which processes are really up.
  const observe = (now: number, ...suspected: string[]): void =>
    quality.observe(
      'a',
      now,
      (id) => up.has(id),
      (id) => suspected.includes(id),
    )

  // a wrongly suspects b for 500 ms.
  observe(0)
  observe(1000, 'b')
  observe(1500)

  // b crashes, and a suspects it 300 ms later.
  up.delete('b')
  observe(2000)
  observe(2300, 'b')

  // b restarts, and a notices.
  up.add('b')
  observe(3000, 'b')
  observe(3100)

  const figures = Object.fromEntries(quality.figures('x').map(({ quantity, values }) => [quantity, values]))
  // The mistake rate is per hour in which one process watched another, while both were up. Both were up for the first
  // 2,000 ms and the last 100 ms, and each watched the other. So there was one mistake in 4,200 ms.
  expect(figures).toEqual({
    'detection time': [300],
    'mistake rate': [3_600_000 / 4200],
    'mistake duration': [500],
  })
})
