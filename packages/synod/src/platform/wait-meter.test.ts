import { expect, test } from 'vitest'
import { WaitMeter } from './wait-meter.ts'

test('the total has the time of each wait, whether or not that has ended', () => {
  let now = 1000
  const meter = new WaitMeter(() => now)

  meter.waiting = 2
  now += 10
  meter.waiting--
  now += 5
  expect([meter.waiting, meter.waitedMs]).toEqual([1, 25])

  meter.waiting--
  now += 100
  expect([meter.waiting, meter.waitedMs]).toEqual([0, 25])
})
