import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { faultNumber } from './random-faults.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Random faults have unique numbers, by which a replay selects them. They occur only in every other minute, so that a
// correct program can finish.

describe('random faults', () => {
  test('no two have the same number', () => {
    // There are three sequences of random faults. Each takes its numbers in blocks of 1,000, so 2,500 span several.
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
