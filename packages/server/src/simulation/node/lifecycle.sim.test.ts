import { EventEmitter } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { noClusterNoFaults, countStarts, throwOops } from '../../../test/fixtures/simulation/process-starts.ts'
import { simulateCluster } from '../simulate-cluster.ts'

// A simulated process exits as it would under a supervisor such as systemd. The scenario of `simulateCluster` starts
// one with `world.process`, and the supervisor calls its function again after an exit. `countStarts` runs its argument
// at the first start of such a process, and returns how often the process has started five seconds later.

describe('process.exit', () => {
  test.each<[string, () => unknown]>([
    ['the main function', () => process.exit(1)],
    ['a timer', () => setTimeout(() => process.exit(1), 10)],
    ['a promise callback', () => void sleep(10).then(() => process.exit(1))],
    ['an abort listener', () => AbortSignal.timeout(10).addEventListener('abort', () => process.exit(1))],
  ])('in %s restarts the process', async (_, firstStart) => {
    expect(await countStarts(firstStart)).toBe(2)
  })

  test('in a listener of a shared emitter affects neither the caller of emit nor the other listeners', async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      const shared = new EventEmitter()
      const notified: string[] = []
      await world.process('a', async () => shared.on('lost', () => process.exit(1)))
      await world.process('b', async () => shared.on('lost', () => notified.push('b')))

      shared.emit('lost')

      expect(notified).toEqual(['b'])
    })
  })

  test('in the scenario fails the seed', async () => {
    const simulation = simulateCluster(noClusterNoFaults, async () => process.exit(0))

    await expect(simulation).rejects.toThrow('process.exit(0) was called in a simulation, outside of world.process')
  })
})

describe('process.exitCode', () => {
  test('belongs to the process that sets it, and not to other processes or the test', async () => {
    const before = process.exitCode
    onTestFinished(() => void (process.exitCode = before))
    const codes: Record<string, unknown> = {}

    await simulateCluster(noClusterNoFaults, async (world) => {
      void world.process('failing', async () => {
        process.exitCode = 3
        await sleep(20)
        codes['failing'] = process.exitCode
      })
      void world.process('healthy', async () => {
        await sleep(10)
        codes['healthy'] = process.exitCode
      })
      await sleep(100)
    })

    expect(codes).toEqual({ failing: 3, healthy: undefined })
    expect(process.exitCode).toBe(before)
  })

  test('is the default code of process.exit', async () => {
    const simulation = simulateCluster(noClusterNoFaults, async (world) => {
      void world.process('service', async () => {
        process.exitCode = 3
        process.exit()
      })
      await sleep(100)
      // Only a failure's report shows the timeline, which has the exit code.
      throwOops()
    })

    await expect(simulation).rejects.toThrow(/service +exited with code 3/)
  })
})
