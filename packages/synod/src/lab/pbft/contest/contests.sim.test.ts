import { expect, test } from 'vitest'
import type { ContestContext } from '../../../simulator/index.ts'
import { pbftContests } from './contests.ts'

// Goal: the engine passes the contests, and the contests give each of their checks something to do.
// Method: run the contests of fixed seeds. The mutants with `campaign: pbft` show that the checks can fail.

/** Runs one contest, and throws if it violates a check. */
function runContest(seed: number, observers: Partial<ContestContext>): void {
  pbftContests.run({
    seed,
    violation: (check, message) => expect.fail(`contest ${seed} violates "${check}": ${message}`),
    reach: () => undefined,
    log: undefined,
    ...observers,
  })
}

test('contests violate no check, put each in force, and reach the coverage goals', () => {
  const checks = new Map<string, boolean>()
  const unreached = new Set(pbftContests.goals)

  // Run at least 20 seeds. A change of the engine alters every contest, so allow more while a goal is missing.
  for (let seed = 1; seed <= 20 || (unreached.size > 0 && seed <= 300); seed++)
    runContest(seed, { checks, reach: (goal) => void unreached.delete(goal) })

  expect(pbftContests.checks.filter((name) => checks.get(name) !== true)).toEqual([])
  expect([...unreached]).toEqual([])
})

test('a seed gives the same contest each time', () => {
  const timelines: string[][] = [[], []]

  for (const timeline of timelines) runContest(1, { log: (who, text) => void timeline.push(`${who} ${text}`) })

  expect(timelines[0]?.length).toBeGreaterThan(100)
  expect(timelines[1]).toEqual(timelines[0])
})

test('a joining member need not catch up from a snapshot that only one voter has written', () => {
  const timeline: string[] = []

  runContest(26_986_443_806, { log: (who, text) => void timeline.push(`${who} ${text}`) })

  expect(timeline).toContain('x starts')
  expect(timeline.filter((line) => line.includes('has written snapshot'))).toEqual(['c has written snapshot 4'])
})
