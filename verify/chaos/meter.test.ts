import { expect, test } from 'vitest'
import { Meter } from './meter.ts'

/** A meter whose clock shows a time that the test sets. */
function stopped(): { meter: Meter; at: (ms: number) => Meter } {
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
  const { meter, at } = stopped()
  at(10).served(0)
  at(50).served(45)
  at(60).served(45)
  expect(meter.longest).toEqual({ from: 10, to: 50 })
})

test('an outage at the end of a run counts until the clients stop', () => {
  const { meter, at } = stopped()
  at(10).served(0)
  at(100).pause()
  at(900).pause()
  expect(meter.longest).toEqual({ from: 10, to: 100 })
})

test('failover ends only with a write that began after the leader was killed', async () => {
  const { meter, at } = stopped()
  const recovered = at(100).leaderDies(60_000)
  at(110).served(95)
  expect(meter.afterLeaderDeath).toEqual([])
  at(400).served(150)
  expect(await recovered).toBe(true)
  at(500).served(450)
  expect(meter.afterLeaderDeath).toEqual([300])
})

test('leaderDies returns whether the cluster serves again in time', async () => {
  const { meter, at } = stopped()
  expect(await meter.leaderDies(1)).toBe(false)
  at(5).served(2)
  expect(meter.afterLeaderDeath).toEqual([])
})
