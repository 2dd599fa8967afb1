import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { noClusterNoFaults, countStarts, throwOops } from '../../../test/fixtures/simulation/process-starts.ts'
import { simulateCluster } from '../simulate-cluster.ts'

// A simulated process can handle its uncaught errors as in Node.js. `countStarts` runs its argument at the first start
// of a process that is restarted when it exits, and returns how often the process has started five seconds later.

describe('a handler of uncaught errors', () => {
  const rejectLater = (): unknown => void sleep(10).then(throwOops)

  test.each<{ event: string; what: string; causeError: () => unknown }>([
    { event: 'unhandledRejection', what: 'a rejection', causeError: rejectLater },
    { event: 'uncaughtException', what: 'a rejection', causeError: rejectLater },
    { event: 'uncaughtException', what: 'an error in a timer', causeError: () => setTimeout(throwOops, 10) },
    { event: 'uncaughtException', what: 'an error in a tick', causeError: () => process.nextTick(throwOops) },
    { event: 'uncaughtException', what: 'an error in a microtask', causeError: () => queueMicrotask(throwOops) },
  ])('for $event receives $what, and the process continues', async ({ event, causeError }) => {
    const received: string[] = []

    const starts = await countStarts(() => {
      process.on(event, (error: Error) => received.push(error.message))
      causeError()
    })

    expect(received).toEqual(['oops'])
    expect(starts).toBe(1)
  })

  test('that exits is called only once, and the process restarts', async () => {
    let calls = 0

    const starts = await countStarts(() => {
      process.on('unhandledRejection', () => {
        calls++
        process.exit(1)
      })
      void Promise.reject(new Error('first'))
      void Promise.reject(new Error('second'))
    })

    expect(calls).toBe(1)
    expect(starts).toBe(2)
  })

  test('that throws fails the seed', async () => {
    const simulation = countStarts(() => {
      process.on('uncaughtException', () => JSON.parse('{'))
      setTimeout(throwOops, 10)
    })

    await expect(simulation).rejects.toThrow(/^Seed 1 failed: .*JSON/)
  })

  test("does not hide the scenario's errors", async () => {
    const simulation = simulateCluster(noClusterNoFaults, async () => {
      process.on('uncaughtException', () => undefined)
      rejectLater()
      await sleep(100)
    })

    await expect(simulation).rejects.toThrow('Seed 1 failed: oops')
  })
})
