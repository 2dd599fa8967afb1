import { EventEmitter, on, once } from 'node:events'
import { PassThrough } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// Simulated processes share one heap. These tests check that a promise or an event of a shared object still cannot make
// a process run while it is paused, or after it has crashed. `world.process` starts a process. `world.inject` begins a
// fault, and returns the function that ends it.

/** One seed, without a cluster and without random faults. */
const alone = { members: 0, seed: 1, faults: [] } as const

/** One object of each kind that a test might share with its processes, as a fake service. `wake` triggers them all. */
function fakes() {
  const bus = new EventEmitter()
  const stream = new PassThrough()
  const controller = new AbortController()
  const promise = new Promise((resolve) => bus.once('job', resolve))
  const wake = (): void => {
    bus.emit('job')
    stream.write('job')
    controller.abort()
  }
  return { bus, stream, promise, signal: controller.signal, wake }
}

/** The ways in which a process can wait on the fakes. Each calls `handle` when it is woken. */
const waits: Record<string, (shared: ReturnType<typeof fakes>, handle: (value?: unknown) => void) => unknown> = {
  await: async ({ promise }, handle) => handle(await promise),
  'a reaction': async ({ promise }, handle) => promise.then(handle),
  finally: async ({ promise }, handle) => promise.finally(handle),
  'a rejection': async ({ signal }, handle) => sleep(1e5, 0, { signal }).catch(handle),
  'Promise.race': async ({ promise }, handle) => handle(await Promise.race([promise, sleep(1e5)])),
  'events.once': async ({ bus }, handle) => handle(await once(bus, 'job')),
  'events.on': async ({ bus }, handle) => {
    for await (const job of on(bus, 'job')) handle(job)
  },
  'a stream': async ({ stream }, handle) => {
    for await (const chunk of stream) handle(chunk)
  },
  'a listener': ({ bus }, handle) => bus.on('job', handle),
  'a one-time listener': ({ bus }, handle) => bus.prependOnceListener('job', handle),
  'an abort listener': ({ signal }, handle) => signal.addEventListener('abort', { handleEvent: handle }),
}

describe.each(Object.entries(waits))('a process that waits on a shared fake with %s', (_, wait) => {
  // A crashed process never handles the event. A paused one handles it once, when it resumes.
  test.each([
    { fault: 'crash', handledAfterFault: 0 },
    { fault: 'pause', handledAfterFault: 1 },
  ] as const)('does not run during a $fault', async ({ fault, handledAfterFault }) => {
    await simulateCluster(alone, async (world) => {
      const shared = fakes()
      let starts = 0
      let handled = 0
      void world.process('worker', async () => {
        starts++
        // A crashed process is started again when the fault ends. Only its first run waits.
        if (starts === 1) await wait(shared, () => void handled++)
        await sleep(1e5)
      })
      await sleep(100)

      const end = world.inject(fault, 'worker')
      shared.wake()
      await sleep(100)
      expect(handled).toBe(0)

      end()
      await sleep(100)
      expect(handled).toBe(handledAfterFault)
    })
  })
})

// Inside a process, the simulation replaces the global `Promise` and wraps listeners. Neither may be noticeable.

test('promises behave as usual inside a process', async () => {
  await simulateCluster(alone, async (world) => {
    const { promise } = fakes()
    await world.process('worker', async () => {
      class Subclass extends Promise<void> {}

      expect(promise.constructor).toBe(Promise)
      expect(Promise.resolve(promise)).toBe(promise)
      expect(Subclass.resolve().then(String)).toBeInstanceOf(Subclass)
    })
  })
})

test('listeners can be removed as usual inside a process', async () => {
  await simulateCluster(alone, async (world) => {
    const { bus, signal, wake } = fakes()
    await world.process('worker', async () => {
      let calls = 0
      const count = (): void => void calls++
      // Each `off` removes one of the first two listeners, so only the last one-time listener stays.
      bus.on('job', count).once('job', count).off('job', count).off('job', count).once('job', count)
      signal.addEventListener('abort', count)
      signal.removeEventListener('abort', count)

      wake()

      expect(calls).toBe(1)
      expect(bus.listenerCount('job')).toBe(0)
    })
  })
})

test('a request that the test runner makes on behalf of a process completes after the process has ended', async () => {
  // This is the one case in which an ended process still runs. A test runner's module loader may read a file for a
  // process, and would hang if its callback were dropped. So a promise that is settled outside any simulation still
  // runs its callbacks.
  const runner = new EventEmitter()
  const response = once(runner, 'response')
  let isDone = false

  await simulateCluster(alone, async (world) =>
    world.process('worker', async () => void response.then(() => (isDone = true))),
  )

  runner.emit('response')
  await sleep(1)

  expect(isDone).toBe(true)
})
