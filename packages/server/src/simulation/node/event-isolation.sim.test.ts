import { AsyncLocalStorage } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from '../simulate-cluster.ts'

// When simulated processes share an emitter, each listener runs in the process that added it, and is paused or removed
// with that process. `world.process` starts a process, whose host name is its name. The scenario's own is `test`.
// `world.inject` begins a fault, and returns the function that ends it.

/** One seed, without a cluster and without random faults. */
const alone = { members: 0, seed: 1, faults: [] } as const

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

// After a pause, the permanent listener gets both events, and the one-time listener gets the first.
test.each([
  { fault: 'crash', expected: [] },
  { fault: 'pause', expected: ['worker', 'worker', 'worker'] },
] as const)('a $fault also stops the listeners on an emitter that the process created', async ({ fault, expected }) => {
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
