import { EventEmitter } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// A simulated process exits, and handles uncaught errors, as it would under a supervisor such as systemd. The scenario
// of `simulateCluster` starts one with `world.process`, and the supervisor calls its function again after an exit.

/** One seed, without a cluster and without random faults. */
const alone = { members: 0, seed: 1, faults: [] } as const

/** Runs `firstStart` in a process, and returns how often that process has started five seconds later. */
async function countStarts(firstStart: () => unknown): Promise<number> {
  let starts = 0

  await simulateCluster(alone, async (world) => {
    void world.process('service', async () => {
      starts++
      if (starts === 1) await firstStart()
    })
    await sleep(5000)
  })

  return starts
}

function fail(): never {
  throw new Error('oops')
}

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
    await simulateCluster(alone, async (world) => {
      const shared = new EventEmitter()
      const notified: string[] = []
      await world.process('a', async () => shared.on('lost', () => process.exit(1)))
      await world.process('b', async () => shared.on('lost', () => notified.push('b')))

      shared.emit('lost')

      expect(notified).toEqual(['b'])
    })
  })

  test('in the scenario fails the seed', async () => {
    const simulation = simulateCluster(alone, async () => process.exit(0))

    await expect(simulation).rejects.toThrow('process.exit(0) was called in a simulation, outside of world.process')
  })
})

describe('process.exitCode', () => {
  test('belongs to the process that sets it, and not to other processes or the test', async () => {
    const before = process.exitCode
    onTestFinished(() => void (process.exitCode = before))
    const codes: Record<string, unknown> = {}

    await simulateCluster(alone, async (world) => {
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
    const simulation = simulateCluster(alone, async (world) => {
      void world.process('service', async () => {
        process.exitCode = 3
        process.exit()
      })
      await sleep(100)
      // Only a failure's report shows the timeline, which has the exit code.
      fail()
    })

    await expect(simulation).rejects.toThrow(/service +exited with code 3/)
  })
})

describe('a handler of uncaught errors', () => {
  const rejectLater = (): unknown => void sleep(10).then(fail)

  test.each<[string, string, () => unknown]>([
    ['unhandledRejection', 'a rejection', rejectLater],
    ['uncaughtException', 'a rejection', rejectLater],
    ['uncaughtException', 'an error in a timer', () => setTimeout(fail, 10)],
    ['uncaughtException', 'an error in a tick', () => process.nextTick(fail)],
    ['uncaughtException', 'an error in a microtask', () => queueMicrotask(fail)],
  ])('for %s receives %s, and the process continues', async (event, _, causeError) => {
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
      setTimeout(fail, 10)
    })

    await expect(simulation).rejects.toThrow(/^Seed 1 failed: .*JSON/)
  })

  test("does not hide the scenario's errors", async () => {
    const simulation = simulateCluster(alone, async () => {
      process.on('uncaughtException', () => undefined)
      rejectLater()
      await sleep(100)
    })

    await expect(simulation).rejects.toThrow('Seed 1 failed: oops')
  })
})
