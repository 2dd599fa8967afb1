import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { faultNumber } from './random-faults.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Random faults have unique numbers, by which a replay selects them. They occur only in every other minute, so that a
// correct program can finish.

describe('random faults', () => {
  test('no two have the same number', () => {
    // A seed has three sequences of faults: at random times (`timed`), during a client's call (`aimed`), and of types
    // that are off by default (`extra`). They take blocks of 1,000 numbers in turn, so 2,500 faults span three blocks.
    const numbers = (['timed', 'aimed', 'extra'] as const).flatMap((sequence) =>
      Array.from({ length: 2500 }, (_, i) => faultNumber(sequence, i)),
    )

    expect(new Set(numbers).size).toBe(7500)
  })

  test('every second minute is free of them, and then they resume', async () => {
    const minute = 60_000
    /** The minutes in which the worker has started or restarted, counted from 0. */
    const minutesWithRestart = new Set<number>()

    await simulateCluster({ members: 0, seeds: 3, faults: ['crash'], determinism: 'off' }, async (world) => {
      const start = Date.now()
      // The worker ticks once a second while it is up. After each crash, its function runs again.
      const ticks: number[] = []
      void world.process('worker', async () => {
        // A crash ends with its minute at the latest. Subtracting 10 ms counts a restart at the border for that minute.
        const startedAt = Math.max(0, Date.now() - start - 10)
        minutesWithRestart.add(Math.floor(startedAt / minute))
        setInterval(() => ticks.push(Date.now() - start), 1000)
      })
      await sleep(4 * minute)

      const ticksInSecondMinute = ticks.filter((time) => time >= minute && time < 2 * minute)
      expect(ticksInSecondMinute.length, 'the worker was down in a quiet minute').toBeGreaterThanOrEqual(59)
    })

    expect(minutesWithRestart).toEqual(new Set([0, 2]))
  })
})
