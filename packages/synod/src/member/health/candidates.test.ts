import { expect, test } from 'vitest'
import { Candidate } from './candidates.ts'

test('probation grows with each failure up to a limit, and only long health resets it', () => {
  const candidate = new Candidate()
  const waits = Array.from({ length: 7 }, () => {
    candidate.failed()
    let checks = 0
    for (; !candidate.hasPassedProbation(); checks++) candidate.check(true)
    return checks
  })
  expect(waits).toEqual([10, 40, 160, 640, 2560, 2560, 2560])
  for (let checks = 2560; checks < 3600; checks++) candidate.check(true)
  candidate.failed()
  expect(candidate.probation).toBe(10)
})
