import type { Contests } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { runSeries, type Series, type Violation } from './series.ts'

/** Seeds that end in 3 violate a check, and those that end in 7 throw. */
const faultyContests: Contests = {
  perPlan: 1,
  checks: [],
  goals: [],
  run: (context) => {
    if (context.seed % 10 === 3) context.violation('planted', 'it fails')
    if (context.seed % 10 === 7) throw new Error('an assertion fails')
  },
}

async function run(changes: Partial<Series>) {
  const reported: Violation[] = []
  const totals = await runSeries(faultyContests, {
    firstSeed: 100,
    countMax: 15,
    cpuSecondsMax: Infinity,
    violationsMax: Infinity,
    signal: new AbortController().signal,
    log: undefined,
    onViolation: (violation) => void reported.push(violation),
    ...changes,
  })
  return { ...totals, reported }
}

test('a series stops at its first violation, and names the seed', async () => {
  const { count, reported } = await run({ violationsMax: 1 })

  expect(count).toBe(4)
  expect(reported).toEqual([{ seed: 103, check: 'planted', message: 'it fails' }])
})

test('a series that keeps going counts violations and exceptions', async () => {
  const { count, violations } = await run({})

  expect(count).toBe(15)
  expect(Object.fromEntries(violations)).toEqual({ planted: 2, 'no exception is thrown': 1 })
})

test('a series without a count ends when its CPU time is used', async () => {
  const { count } = await run({ countMax: Infinity, cpuSecondsMax: 0 })

  expect(count).toBe(20)
})

test('an interrupted series returns what it has done', async () => {
  const interruption = new AbortController()

  const { count } = await run({ signal: interruption.signal, onViolation: () => interruption.abort() })

  expect(count).toBe(4)
})
