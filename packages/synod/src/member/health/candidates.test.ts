import { expect, test } from 'vitest'
import { Candidate } from './candidates.ts'

// After a failure, a peer must pass a probation, a number of healthy checks in a row, before it is preferred as leader.

const isHealthy = true

/** Lets the candidate fail this often. Returns how many healthy checks it needed to pass its probation each time. */
function failRepeatedly(candidate: Candidate, failures: number): number[] {
  return Array.from({ length: failures }, () => {
    candidate.failed()

    let checks = 0
    while (!candidate.hasPassedProbation()) {
      candidate.check(isHealthy)
      checks++
    }
    return checks
  })
}

test('probation grows with each failure, up to a limit', () => {
  const probations = failRepeatedly(new Candidate(), 7)

  expect(probations).toEqual([10, 40, 160, 640, 2560, 2560, 2560])
})

test('failures are forgotten after 3,600 healthy checks', () => {
  const candidate = new Candidate()
  failRepeatedly(candidate, 7)

  // The last probation has already taken 2,560 checks.
  for (let checks = 2560; checks < 3600; checks++) candidate.check(isHealthy)
  candidate.failed()

  // This is the probation after a first failure.
  expect(candidate.probation).toBe(10)
})
