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

  const errorOfA = clockErrorOf('a', plan, settings)
  const errorOfB = clockErrorOf('b', plan, settings)

  expect(errorOfA(99), 'before the jump').toBe(0)
  expect(errorOfA(100), 'at the jump').toBe(8)
  expect(errorOfA(150), 'after its correction').toBe(0)
  expect(errorOfA(210), 'after the jump at an odd time').toBe(-8)
  expect(errorOfB(100), 'on the node that is far off').toBe(8000)
})

test('drift accumulates until the faults end', () => {
  const faults = [{ type: 'drift', node: 'a', at: 100, for: 2000, rate: 1.25 }] as const

  const errorAt = clockErrorOf('a', { faults, duration: 1000 }, settings)

  expect(errorAt(100), 'when the drift begins').toBe(0)
  expect(errorAt(500), 'after running a quarter too fast for 400 ms').toBe(100)
  expect(errorAt(1000), "at the plan's duration, when all faults end").toBe(0)
})
