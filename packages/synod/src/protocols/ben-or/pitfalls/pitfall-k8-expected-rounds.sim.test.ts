import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { mean } from '../../../lab/simulation/mean.ts'
import { expectedRounds, roundsAgainstTheWorst } from '../../../lab/ben-or/worst-scheduler.ts'

// Goal: under the worst order of messages, Ben-Or needs as many rounds of coin tosses as the formula `expectedRounds`
// (the closed form) predicts. Method: many seeded runs of n nodes, of which f may be faulty. The 99.9% confidence
// interval of their mean must contain the expected value.
//
// For example, with n = 3 and f = 1, a decision needs all three coins to agree. That happens in 2 of 8 cases, so it
// takes 4 rounds on average.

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
