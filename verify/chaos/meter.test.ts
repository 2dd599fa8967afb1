import { expect, test } from 'vitest'
import { Meter } from './meter.ts'

/** Returns a meter, and `at`, which sets its clock and returns it. `served` takes a write's start time. */
function meterWithManualClock(): { meter: Meter; at: (ms: number) => Meter } {
  let now = 0
  const meter = new Meter(() => now)
  return {
    meter,
    at: (ms) => {
      now = ms
      return meter
    },
  }
}

test('the longest outage is the longest gap between acknowledged writes', () => {
  const { meter, at } = meterWithManualClock()

  at(10).served(0)
  at(50).served(45)
  at(60).served(45)

  expect(meter.longest).toEqual({ from: 10, to: 50 })
})

test('an outage at the end of a run counts until the clients stop', () => {
  const { meter, at } = meterWithManualClock()

  at(10).served(0)
  at(100).pause()
  at(900).pause()

  expect(meter.longest).toEqual({ from: 10, to: 100 })
})

test('failover ends only with a write that began after the leader was killed', async () => {
  const { meter, at } = meterWithManualClock()
  const recovered = at(100).leaderDies(60_000)

  at(110).served(95)
  expect(meter.afterLeaderDeath).toEqual([])

  at(400).served(150)
  expect(await recovered).toBe(true)

  at(500).served(450)
  expect(meter.afterLeaderDeath).toEqual([300])
})

test('leaderDies returns whether the cluster serves again in time', async () => {
  const { meter, at } = meterWithManualClock()
  expect(await meter.leaderDies(1)).toBe(false)

  at(5).served(2)
  expect(meter.afterLeaderDeath).toEqual([])
})
