import { expect, test } from 'vitest'
import { defaultLimits } from './limits.ts'
import { ProbeSchedule } from './probe-schedule.ts'
import { Probes } from './probes.ts'

test('on the local network, a backlog probe follows a batch that could wait on a narrow link', () => {
  const schedule = new ProbeSchedule('bulk', defaultLimits)
  const isPeerDistant = false

  const isDueAfter = (bytes: number): boolean => schedule.isBacklogProbeDue(new Probes(), bytes, isPeerDistant)

  expect(isDueAfter(200)).toBe(false)
  expect(isDueAfter(10_000)).toBe(true)
})
