import crypto from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { replicate } from 'synod'
import { expect, test, vi } from 'vitest'
import { today } from 'synod/internal/runtime'
import { simulateCluster } from '../simulate-cluster.ts'

// Inside a scenario, the clocks, timers and random functions of Node.js follow the simulation, which starts on 1
// January 2030.

/** One seed, without a cluster and without random faults. */
const alone = { members: 0, seed: 1, faults: [] } as const
/** References that are taken when a module is loaded, before any simulation. */
const saved = { random: Math.random, now: Date.now, bytes: crypto.randomFillSync, delay: promisify(setTimeout) }
const years = new Intl.DateTimeFormat('en', { year: 'numeric', timeZone: 'UTC' })

test('Temporal, Intl and performance read the simulated clocks', async () => {
  await simulateCluster(alone, async () => {
    const { Now } = Reflect.get(globalThis, 'Temporal')
    performance.mark('start')

    await sleep(60_000)

    expect(Now.instant().epochMilliseconds).toBe(Date.now())
    // Tokyo is nine hours ahead of UTC.
    expect(String(Now.plainDateTimeISO('Asia/Tokyo'))).toBe('2030-01-01T09:01:00')

    // Only a missing time is filled in from the simulated clock. A time that the caller gives is kept.
    expect(years.format()).toBe('2030')
    expect(years.formatToParts()[0]?.value).toBe('2030')
    expect(years.format(0)).toBe('1970')

    expect(performance.timeOrigin + performance.now()).toBe(Date.now())
    expect(performance.measure('wait', 'start').duration).toBe(60_000)
    expect(performance.measure('part', { start: 'start', duration: 5 }).duration).toBe(5)
  })
})

test("a date's constructor is still the global Date, which the simulation has replaced", async () => {
  await simulateCluster(alone, async () => expect(new Date().constructor).toBe(Date))
})

test('functions that a module has saved follow the seed', async () => {
  const valuesOf = async (seed: number): Promise<Record<string, string>> => {
    let values: Record<string, string> = {}
    await simulateCluster({ ...alone, seed }, async () => {
      await saved.delay(1e5 * saved.random())
      const filled = await promisify(crypto.randomFill)(new Uint32Array(2))
      values = {
        filled: String(filled),
        time: String(saved.now()),
        middleFilled: String(saved.bytes(new Uint32Array(3), /* offset */ 1, /* size */ 1)),
        uuid: crypto.randomUUIDv7(),
      }
    })
    return values
  }

  const first = await valuesOf(1)
  const repeated = await valuesOf(1)
  const otherSeed = await valuesOf(2)

  // With an offset and a size of 1, only the second of the three elements is filled.
  expect(first['middleFilled']).toMatch(/^0,\d{4,},0$/)
  // A version 7 UUID begins with the time, which is 01b8… in January 2030.
  expect(first['uuid']).toMatch(/^01b8.{4}-.{4}-7.{3}-8.{3}-.{12}$/)
  expect(repeated).toEqual(first)
  for (const value of Object.values(otherSeed)) expect(Object.values(first)).not.toContain(value)
})

test('a timer is the receiver of its callback, and has the same number in every run', async () => {
  // A test with several seeds runs its first seed twice. With `determinism: 'fail'`, it rejects if those two runs log
  // different numbers.
  await simulateCluster({ ...alone, seeds: 2, determinism: 'fail' }, async (world) => {
    const callback = vi.fn<(value: string) => void>()
    const timer = setTimeout(callback, 1, 'value')
    world.log(`timer ${Number(timer)}`)

    await sleep(2)

    expect(callback.mock.contexts[0]).toBe(timer)
  })
})

test('a mock that is removed during a simulation stays removed', async () => {
  const mock = vi.spyOn(Math, 'random').mockReturnValue(7)

  await simulateCluster(alone, async () => mock.mockRestore())

  expect(Math.random).toBe(saved.random)
})

test('redirected functions keep their names and lengths', () => {
  expect(setTimeout.name).toBe('setTimeout')
  expect(crypto.randomBytes).toHaveLength(2)
})

test('an error in a microtask fails the seed', async () => {
  const scenario = async (): Promise<void> => queueMicrotask(() => expect.unreachable('broken'))

  await expect(simulateCluster(alone, scenario)).rejects.toThrow(/^Seed 1 failed: .*broken/)
})

test('the members of replicate() agree on the random values that a command draws', async () => {
  const members = { a: 'a:7000', b: 'b:7000' }
  // Each member runs `apply` itself. The first command sets the state to three random values, and later ones keep it. A
  // proposal returns the state at the member that made it, so the two results are equal only if the draws were.
  const apply = (ids: string): string =>
    ids || `${globalThis.crypto.randomUUID()} ${crypto.randomUUID()} ${Math.random()}`
  const machine = { initial: () => '', apply }

  await simulateCluster(alone, async (world) => {
    const draw = async (node: string): Promise<unknown> =>
      world.process(node, async () => {
        const replica = await replicate({ node, members, machine, data: 'data', insecure: true, create: today() })
        return replica.propose(1)
      })

    const [atA, atB] = await Promise.all([draw('a'), draw('b')])

    expect(atA).toBe(atB)
  })
})
