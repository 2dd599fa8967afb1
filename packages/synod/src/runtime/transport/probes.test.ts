import { expect, test, vi } from 'vitest'
import { Probes } from './probes.ts'

/**
 * Sends one probe for each of these round-trip times, in milliseconds. Returns the state after each: the estimate, and
 * whether another probe should follow at once.
 */
function measure(times: number[]) {
  using now = vi.spyOn(performance, 'now')
  const probes = new Probes()
  return times.map((took, i) => {
    now.mockReturnValue(1000 * i)
    probes.sent(i)
    now.mockReturnValue(1000 * i + took)
    probes.acknowledged(i)
    return { shortest: probes.shortest, probesAgain: probes.needsConfirmation }
  })
}

test('three similar measurements in quick succession confirm a longer route', () => {
  // The route is short after a slow start, then takes about 60 ms, and then is short again.
  const states = measure([180, 1, 62, 60, 61, 63, 1])

  expect(states.map(({ shortest }) => shortest)).toEqual([180, 1, 1, 1, 60, 60, 1])
  expect(states.map(({ probesAgain }) => probesAgain)).toEqual([true, false, true, true, true, false, false])
})

test('uneven delays cost one more probe each, and count only if they last', () => {
  const unevenDelays = Array.from({ length: 16 }, () => [40, 9]).flat()

  const states = measure([1, ...unevenDelays])

  // The estimate rises only when the first measurement has left the window of 32.
  expect(states.findIndex(({ shortest }) => shortest > 1)).toBe(32)
  expect(states.slice(0, 5).map(({ probesAgain }) => probesAgain)).toEqual([false, true, false, true, false])
})
