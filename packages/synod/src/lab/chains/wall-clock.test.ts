import { expect, test } from 'vitest'
import { clockErrorOf } from './wall-clock.ts'

// `clockErrorOf(node, plan, settings)` returns a function from a simulated time to the error of that node's time of
// day.

/**
 * A jump is multiplied by one of `stepFactors`: here by 1 if it happens at an even time, and by -1 at an odd one. On b,
 * which is `farOff`, the jumps of these tests are a thousand times as large. Each jump is corrected after 50 ms.
 */
const settings = { stepFactors: [1, -1], farOff: ['b'], correctedAfter: 50 }

test('a jump steps the time of day until it is corrected', () => {
  const faults = [
    { type: 'jump', node: 'a', at: 100, by: 8 },
    { type: 'jump', node: 'a', at: 201, by: 8 },
    { type: 'jump', node: 'b', at: 100, by: 8 },
  ] as const
  const plan = { faults, duration: 1000 }

  expect([99, 100, 150, 210].map(clockErrorOf('a', plan, settings))).toEqual([0, 8, 0, -8])
  expect(clockErrorOf('b', plan, settings)(100)).toBe(8000)
})

test('drift accumulates until the faults end', () => {
  const faults = [{ type: 'drift', node: 'a', at: 100, for: 2000, rate: 1.25 }] as const

  const errors = [100, 500, 1000].map(clockErrorOf('a', { faults, duration: 1000 }, settings))

  // At 500, the clock has run a quarter too fast for 400 ms. At the plan's `duration`, all clocks are right again.
  expect(errors).toEqual([0, 100, 0])
})
