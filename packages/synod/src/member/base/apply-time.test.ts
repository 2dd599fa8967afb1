import { expect, test } from 'vitest'
import { ApplyTime, sliceMs } from './apply-time.ts'

// A member applies log entries for `sliceMs` at a time, and then pauses so that other work can run. `ApplyTime` is the
// stopwatch for that, which is started and stopped around each entry.

test('a time slice can end in the middle of an entry', () => {
  let now = 100
  const time = new ApplyTime({ now: () => now })
  // The stopwatch is never stopped, so all of the time below passes within one entry.
  time.start()

  now += sliceMs - 1
  expect(time.isSliceOver).toBe(false)

  now++
  expect(time.isSliceOver).toBe(true)
})
