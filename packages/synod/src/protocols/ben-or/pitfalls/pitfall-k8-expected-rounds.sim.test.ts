import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { mean } from '../../../lab/simulation/mean.ts'
import { expectedRounds, roundsAgainstTheWorst } from '../../../lab/ben-or/worst-scheduler.ts'

// Goal: under the worst-case scheduler, the number of rounds that end in coin tosses matches the closed form. Method:
// many seeded runs, whose 99.9% confidence interval must contain the expected value.

test.each([
  { n: 3, f: 1, faults: 'crash', expected: 4, runs: 500 },
  { n: 5, f: 1, faults: 'crash', expected: 8 / 3, runs: 300 },
  { n: 5, f: 2, faults: 'crash', expected: 16, runs: 200 },
  { n: 7, f: 2, faults: 'crash', expected: 8, runs: 200 },
  { n: 7, f: 3, faults: 'crash', expected: 64, runs: 60 },
  { n: 6, f: 1, faults: 'byzantine', expected: 16, runs: 200 },
] as const)('$faults faults, n = $n, f = $f: $expected rounds on average', ({ n, f, faults, expected, runs }) => {
  expect(expectedRounds(n, { f, faults })).toBeCloseTo(expected)

  const seeds = Array.from({ length: runs }, (_, i) => 1000 + i)
  const samples = seeds.map((seed) => roundsAgainstTheWorst(n, { f, faults }, seed))
  const { average, margin } = mean(samples)
  expect(Math.abs(average - expected)).toBeLessThan(margin)
})

test('the closed form matches the reference values', () => {
  const file = new URL('../../../../testdata/closed-forms/values.json', import.meta.url)
  const { benOrWorstScheduler } = JSON.parse(readFileSync(file, 'utf8')) as {
    benOrWorstScheduler: readonly { n: number; f: number; expectedRounds: number }[]
  }

  for (const { n, f, expectedRounds: expected } of benOrWorstScheduler)
    expect(expectedRounds(n, { f, faults: 'crash' })).toBeCloseTo(expected, 5)
})
