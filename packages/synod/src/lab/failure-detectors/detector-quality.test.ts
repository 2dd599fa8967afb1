import { expect, test } from 'vitest'
import { DetectorQuality } from './detector-quality.ts'

// `DetectorQuality` compares a failure detector's suspicions with the truth. This test gives it a scripted history.

test('detection time, mistake rate and mistake duration are measured correctly', () => {
  const quality = new DetectorQuality(['a', 'b'])
  const up = new Set(['a', 'b'])
  // Records whom a suspects at the time `now`, and which processes are really up.
  const observe = (now: number, ...suspected: string[]): void => {
    const isUp = (id: string): boolean => up.has(id)
    const suspects = (id: string): boolean => suspected.includes(id)
    quality.observe('a', now, isUp, suspects)
  }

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
