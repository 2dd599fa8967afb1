import { setTimeout as sleep } from 'node:timers/promises'
import { Unknown } from '@synod/client'
import { describe, expect, test } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'

// Lost responses and clock faults have the effects that the manual describes. `world.process(name, main)` runs `main`
// on a simulated machine. `world.inject(type, name)` begins a fault there, and returns the function that ends it.

/** One seed, one member, and no random faults. */
const noRandomFaults = { seeds: 1, faults: [], members: 1 } as const

describe('lost responses', () => {
  test('lost-response applies the next write, spares reads, and then ends', async () => {
    await simulateCluster(noRandomFaults, async (world) =>
      world.process('writer', async () => {
        const client = world.connect()

        world.inject('lost-response', 'writer')

        expect(await client.get('key')).toBeUndefined()
        await expect(client.put('key', '1')).rejects.toThrow(Unknown)
        expect(await client.put('key', '2', { previous: true })).toMatchObject({ previous: { value: '1' } })
      }),
    )
  })

  test('lost-response also hits writes that change nothing', async () => {
    await simulateCluster(noRandomFaults, async (world) =>
      world.process('writer', async () => {
        const client = world.connect()

        world.inject('lost-response', 'writer')
        const update = client.transaction({ if: [{ key: 'key', exists: true }], do: [{ put: 'key', value: '1' }] })
        await expect(update).rejects.toThrow(Unknown)

        world.inject('lost-response', 'writer')
        await expect(client.delete('key')).rejects.toThrow(Unknown)
      }),
    )
  })
})

describe('clock faults', () => {
  test("clock-jump moves one machine's wall clock, but not its timers", async () => {
    await simulateCluster({ ...noRandomFaults, members: 0 }, async (world) =>
      world.process('worker', async () => {
        const wall = Date.now()
        const monotonic = performance.now()

        const end = world.inject('clock-jump', 'worker', { offset: -60_000 })
        await sleep(1000)

        const wallAtOtherMachine = await world.process('other', async () => Date.now())
        expect(Date.now() - wall).toBe(-59_000)
        expect(Math.round(performance.now() - monotonic)).toBe(1000)
        expect(wallAtOtherMachine - wall).toBe(1000)

        end()
        expect(Date.now() - wall).toBe(1000)
      }),
    )
  })

  test('the timeline shows the rate of a clock-drift, and that world.heal ended it', async () => {
    const sleepMs = 100_000
    let percentFast = 0
    const report = await simulateCluster({ ...noRandomFaults, members: 0 }, async (world) => {
      const finished = world.process('worker', async () => sleep(sleepMs))
      const start = performance.now()

      world.inject('clock-drift', 'worker')
      await finished
      // The worker has slept for 100 s by its own clock. The scenario's clock has no drift.
      const workerClockRate = sleepMs / (performance.now() - start)
      percentFast = 100 * (workerClockRate - 1)

      await world.heal()
      // Only a failure's report shows the timeline.
      throw new Error('stop')
    }).then(() => 'passed', String)

    const direction = percentFast < 0 ? 'slow' : 'fast'
    expect(report).toContain(`clock-drift at worker, ${Math.abs(percentFast).toFixed(2)}% ${direction}`)
    expect(report).toMatch(/world\.heal\(\) ends all faults\n.*end of clock-drift/)
  })
})
