import { expect, test, vi } from 'vitest'
import { Probes } from './probes.ts'

// `Probes` estimates the round trip to a peer as the shortest of its last 32 measurements. Two more rules apply:
//
// - A measurement of over 1.5 times the estimate may mean that the network route has become longer, so another probe
//   follows at once. Three such measurements in a row, within 15% of each other, replace all older ones.
// - An estimate of more than a few milliseconds needs four measurements. Until then, another probe follows at once too.

/**
 * Sends one probe for each of these round-trip times, in milliseconds. Returns the state after each: the estimate, and
 * whether another probe should follow at once.
 */
function measure(times: number[]) {
  using now = vi.spyOn(performance, 'now')
  const probes = new Probes()
  return times.map((took, i) => {
    // One probe each second. `i` stands for its offset in the stream, by which the acknowledgement names it.
    now.mockReturnValue(1000 * i)
    probes.sent(i)
    now.mockReturnValue(1000 * i + took)
    probes.acknowledged(i)
    return { shortest: probes.shortest, probesAgain: probes.needsConfirmation }
  })
}

test('three similar measurements in quick succession confirm a longer route', () => {
  const steps = [
    // A slow start. A long round trip is trusted only with four measurements, so another probe follows.
    { took: 180, shortest: 180, probesAgain: true },
    { took: 1, shortest: 1, probesAgain: false },
    // The route becomes longer, and the third measurement confirms that. These three are all that is kept, so a fourth
    // is needed.
    { took: 62, shortest: 1, probesAgain: true },
    { took: 60, shortest: 1, probesAgain: true },
    { took: 61, shortest: 60, probesAgain: true },
    { took: 63, shortest: 60, probesAgain: false },
    // A shorter route counts at once.
    { took: 1, shortest: 1, probesAgain: false },
  ]

  const states = measure(steps.map(({ took }) => took))

  expect(states).toEqual(steps.map(({ shortest, probesAgain }) => ({ shortest, probesAgain })))
})

test('uneven delays cost one more probe each, and count only if they last', () => {
  const unevenDelays = Array.from({ length: 16 }, () => [40, 9]).flat()

  const states = measure([1, ...unevenDelays])

  // The estimate rises only when the first measurement has left the window of 32.
  expect(states.findIndex(({ shortest }) => shortest > 1)).toBe(32)
  // Each 40 may be a longer route, so it causes another probe. The 9 that follows shows that it was load.
  expect(states.slice(0, 5).map(({ probesAgain }) => probesAgain)).toEqual([false, true, false, true, false])
})
