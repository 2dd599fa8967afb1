import { AsyncLocalStorage } from 'node:async_hooks'
import { EventEmitter, on, once } from 'node:events'
import { hostname } from 'node:os'
import { PassThrough } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// Simulated processes share one heap. These tests check that a promise or an event of a shared object still cannot make
// a process run while it is paused, or after it has crashed. `world.process` starts a process, whose host name is its
// name. The scenario's own is `test`. `world.inject` begins a fault, and returns the function that ends it.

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
    ['crash', 0],
    ['pause', 1],
  ] as const)('does not run during a %s', async (fault, handledAfterFault) => {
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

test('events arrive in order after a pause, in the context of their listener', async () => {
  const request = new AsyncLocalStorage<string>()
  await simulateCluster(alone, async (world) => {
    const bus = new EventEmitter()
    const seen: string[] = []
    await world.process('worker', async () =>
      request.run('mine', () => bus.on('job', (job) => seen.push(`${request.getStore()} ${job}`))),
    )

    bus.emit('job', 1)
    const end = world.inject('pause', 'worker')
    bus.emit('job', 2)
    end()
    bus.emit('job', 3)
    await sleep(1)

    expect(seen).toEqual(['mine 1', 'mine 2', 'mine 3'])
  })
})

test('a crash removes the listeners of a process, and ends the work that they began', async () => {
  await simulateCluster(alone, async (world) => {
    const bus = new EventEmitter()
    const done: number[] = []
    void world.process('worker', async () => bus.on('job', (job) => setTimeout(() => done.push(job), 50)))
    await sleep(1)

    // The first job's timer dies with its process.
    bus.emit('job', 1)
    world.inject('crash', 'worker', { duration: 10 })
    await sleep(100)

    // A process that is down has no listener.
    const end = world.inject('crash', 'worker')
    expect(bus.listenerCount('job')).toBe(0)

    // The restarted process adds one again, and finishes the second job.
    end()
    await sleep(1)
    bus.emit('job', 2)
    await sleep(100)

    expect(done).toEqual([2])
    expect(bus.listenerCount('job')).toBe(1)
  })
})

test('promises and listeners behave as usual inside a process', async () => {
  await simulateCluster(alone, async (world) => {
    const { bus, signal, promise, wake } = fakes()
    await world.process('worker', async () => {
      class Subclass extends Promise<void> {}

      expect(promise.constructor).toBe(Promise)
      expect(Promise.resolve(promise)).toBe(promise)
      expect(Subclass.resolve().then(String)).toBeInstanceOf(Subclass)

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

// After a pause, the permanent listener gets both events, and the one-time listener gets the first.
test.each([
  ['crash', []],
  ['pause', ['worker', 'worker', 'worker']],
] as const)('a %s also stops the listeners on an emitter that the process has created', async (fault, expected) => {
  await simulateCluster(alone, async (world) => {
    const seen: string[] = []
    const handle = (): void => void seen.push(hostname())
    const bus = await world.process('worker', async () => new EventEmitter().on('job', handle).once('job', handle))

    world.inject(fault, 'worker', { duration: 10 })
    bus.emit('job')
    bus.emit('job')
    expect(seen).toEqual([])

    await sleep(100)
    expect(seen).toEqual(expected)
  })
})

test("a fake's listener finishes its work after the process that emitted the event has crashed", async () => {
  await simulateCluster(alone, async (world) => {
    const done: string[] = []
    const bus = new EventEmitter().on('job', () => setTimeout(() => done.push(hostname()), 50))

    await world.process('worker', async () => bus.emit('job'))
    world.inject('crash', 'worker')
    await sleep(100)

    expect(done).toEqual(['test'])
  })
})

test('a process removes its own listener if another has added the same function', async () => {
  await simulateCluster(alone, async (world) => {
    const bus = new EventEmitter()
    const seen: string[] = []
    const handle = (): void => void seen.push(hostname())
    await world.process('a', async () => bus.on('job', handle).on('stop', () => bus.off('job', handle)))
    await world.process('b', async () => bus.on('job', handle))

    bus.emit('stop')
    bus.emit('job')

    expect(seen).toEqual(['b'])
  })
})

test('a listener that removes itself gets only the first event that a pause has delayed', async () => {
  await simulateCluster(alone, async (world) => {
    const bus = new EventEmitter()
    const target = new EventTarget()
    const seen: string[] = []
    await world.process('worker', async () => {
      bus.on('job', function handle() {
        seen.push('emitter')
        bus.off('job', handle)
      })
      target.addEventListener('job', function handle() {
        seen.push('target')
        target.removeEventListener('job', handle)
      })
    })

    world.inject('pause', 'worker', { duration: 10 })
    for (let i = 0; i < 2; i++) {
      bus.emit('job')
      target.dispatchEvent(new Event('job'))
    }
    await sleep(100)

    expect(seen).toEqual(['emitter', 'target'])
  })
})

test('a request that the test runner makes on behalf of a process completes after the process has ended', async () => {
  // This is the one exception to the rule. A test runner's module loader may read a file for a process, and would hang
  // if its callback were dropped. So a promise that is settled outside any simulation still runs its callbacks.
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
