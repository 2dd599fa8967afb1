import { AsyncLocalStorage } from 'node:async_hooks'
import { execFile } from 'node:child_process'
import { pbkdf2, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setInterval as every, setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Rejected, Unknown } from '@synod/client'
import { replicate } from 'synod'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'
import type { SimulateClusterOptions } from './options.ts'
import type { World } from './world.ts'

// `simulateCluster` as a user meets it: simulated time, repeatable seeds, the reports of failures, and scripted faults.
// `world.process(name, main)` runs `main` on a simulated machine, and `world.inject(type, name)` begins a fault there.

/** One seed, with the default three members and no random faults. */
const calm = { seeds: 1, faults: [] } as const
/** The same without any members. */
const alone = { ...calm, members: 0 } as const
/**
 * `setTimeout` as it is while no simulation runs. Loading the simulation's module has already wrapped it once, and the
 * wrapper's prototype is the real function. Each simulation wraps it again for as long as it runs.
 */
const savedSetTimeout = setTimeout

/** Returns the message with which the simulation rejects. */
async function failureOf(
  options: SimulateClusterOptions,
  scenario: (world: World) => Promise<unknown>,
): Promise<string> {
  return simulateCluster(options, scenario).then(
    () => 'no failure',
    (error: Error) => error.message,
  )
}

/** Ignores the failures that faults may cause. */
function tolerate(error: unknown): void {
  if (!(error instanceof Rejected || error instanceof Unknown)) throw error
}

describe('time and randomness', () => {
  test('every kind of timer and clock follows simulated time', async () => {
    await simulateCluster(alone, async () => {
      const clocks = (): number[] => [Date.now(), +new Date(), performance.now(), Number(process.hrtime.bigint()) / 1e6]
      const before = clocks()

      // Four waits of 10 seconds each.
      await new Promise((resolve) => setTimeout(resolve, 10_000))
      await sleep(10_000)
      await promisify(setTimeout)(10_000)
      await expect(sleep(1e6, 0, { signal: AbortSignal.timeout(10_000) })).rejects.toMatchObject({
        name: 'AbortError',
        cause: { name: 'TimeoutError' },
      })

      // Two ticks in 20 seconds.
      let ticks = 0
      for await (const step of every(10_000, 1)) {
        ticks += step
        if (ticks === 2) break
      }

      // Three more ticks within the last 10 seconds.
      const interval = setInterval(() => {
        ticks++
        if (ticks === 5) clearInterval(Number(interval))
      }, 1000)
      await sleep(10_000)

      const elapsed = clocks().map((now, i) => Math.round(now - (before[i] ?? 0)))
      expect(ticks).toBe(5)
      expect(elapsed).toEqual([70_000, 70_000, 70_000, 70_000])
    })
  })

  test('a timer keeps the context of its caller', async () => {
    const request = new AsyncLocalStorage<string>()
    await simulateCluster(alone, async () => {
      const seen = request.run('mine', async () => new Promise((done) => setTimeout(() => done(request.getStore()), 5)))

      expect(await seen).toBe('mine')
    })
  })

  test('a seed repeats exactly, even beside another simulation, and another seed differs', async () => {
    const traceOf = async (seed: number): Promise<unknown[]> => {
      const trace: unknown[] = []
      await simulateCluster({ seed }, async (world) => {
        void world.process('writer', async () => {
          const client = world.connect()
          for (;;) {
            const lease = await client.lease().catch(tolerate)
            trace.push(lease?.id, await client.put('key', randomUUID()).catch(tolerate), performance.now())
            await sleep(1000 * Math.random())
          }
        })
        await sleep(8000)
      })
      return trace
    }

    const first = await traceOf(1)
    const [again, other] = await Promise.all([traceOf(1), traceOf(2)])

    expect(first.length).toBeGreaterThan(6)
    expect(again).toEqual(first)
    expect(other).not.toEqual(first)
  })

  test('code outside the simulation keeps real time, and the globals are restored', async () => {
    const globals = (): unknown[] => [setTimeout, Date, Math.random, sleep, Object.hasOwn(performance, 'now')]
    const before = globals()
    let realTime: number | undefined
    // This simulation keeps running until the test has read the clock.
    const simulation = simulateCluster({ ...alone, timeLimit: 1e12 }, async () => {
      while (realTime === undefined) await sleep(1)
    })

    const start = Date.now()
    // Once the globals are replaced, this code outside the scenario must still see the real clock.
    await vi.waitUntil(() => setTimeout !== savedSetTimeout, { timeout: 60_000 })
    await sleep(1)
    realTime = Date.now()
    await simulation

    // The simulated clock is in 2030, years away from the real one.
    expect(realTime - start).toBeLessThan(3_600_000)
    expect(globals()).toEqual(before)
  })
})

describe('failures', () => {
  test.each([
    ['a file operation', async () => readFile(import.meta.filename)],
    ['a real timer', async () => new Promise((resolve) => Object.getPrototypeOf(savedSetTimeout)(resolve, 1))],
    ['asynchronous cryptography', async () => new Promise((resolve) => pbkdf2('a', 'b', 1, 8, 'sha256', resolve))],
    ['crypto.subtle.digest(). Use the synchronous', async () => crypto.subtle.digest('SHA-256', Uint8Array.of(1))],
  ])('real I/O is reported with its caller: %s', async (what, call) => {
    const message = await failureOf(alone, call)

    expect(message).toContain(`real I/O in a simulation: ${what}`)
    expect(message).toMatch(/\n {4}at .*simulate-cluster\.system\.test\.ts\S*:\d+/)
  })

  test.each<[string, (path: string) => unknown]>([
    ['fs.writeFile()', async (path) => writeFile(path, 'a')],
    ['fs.writeFile()', (path) => fs.writeFile(path, 'a', () => undefined)],
    ['fs.mkdir()', async (path) => fs.promises.mkdir(path)],
    ['fs.open()', async (path) => once(fs.createWriteStream(path), 'open')],
    ['a child process', (path) => execFile('touch', [path])],
  ])('%s is refused before it has an effect', async (what, call) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'synod-real-io-'))
    onTestFinished(() => fs.rmSync(folder, { recursive: true }))

    const message = await failureOf(alone, async () => call(join(folder, 'inside')))

    expect(message).toContain(`real I/O in a simulation: ${what}`)
    await writeFile(join(folder, 'outside'), 'a')
    expect(fs.readdirSync(folder)).toEqual(['outside'])
  })

  test('http.get reaches members and fake servers, and explains a refused connection', async () => {
    const statusOf = async (url: string): Promise<number | undefined> => {
      const [response] = (await once(get(url), 'response')) as [IncomingMessage]
      await once(response.resume(), 'end')
      return response.statusCode
    }
    await simulateCluster({ ...calm, members: 1, seeds: 2 }, async () => {
      expect(await statusOf('http://m1:2379/health')).toBe(200)
      await expect(statusOf('http://localhost:8080')).rejects.toMatchObject({
        code: 'ECONNREFUSED',
        message: expect.stringContaining('in a simulation, localhost is the simulated machine "test"'),
      })

      createServer((socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n')).listen(8080)
      expect(await statusOf('http://localhost:8080')).toBe(204)
    })
  })

  test.each([
    ['a timer', () => void setTimeout(() => JSON.parse('{'), 5)],
    ['a promise', () => void sleep(5).then(() => JSON.parse('{'))],
  ])('an uncaught error in %s fails its seed', async (_, start) => {
    const message = await failureOf(alone, async (world) => {
      await world.process('careless', async () => start())
      await sleep(100)
    })

    expect(message).toMatch(/^Seed 1 failed: .*JSON[^]* careless +failed/)
  })

  test('waiting for a promise from outside the simulation fails the seed', async () => {
    let isWaiting = false
    // This promise belongs to the test, and a real timer resolves it once the scenario is waiting.
    const outside = vi.waitUntil(() => isWaiting, { interval: 1, timeout: 60_000 })

    const message = await failureOf({ ...alone, timeLimit: 1e12 }, async () => {
      setInterval(() => (isWaiting = true), 1)
      await outside
    })

    expect(message).toContain('from outside the simulation')
  })

  test('a replay whose fault does not occur is an error', async () => {
    const message = await failureOf({ members: 0, seed: 1, onlyFaults: [9] }, async () => sleep(1))

    expect(message).toContain('fault 9 did not occur')
  })

  test('a scenario that hangs reaches the time limit', async () => {
    const message = await failureOf(alone, async () => new Promise(() => undefined))

    expect(message).toContain('did not finish within 600000 ms')
  })

  test('a failure is shrunk, and replays with the options that it names', async () => {
    const scenario = async (world: World): Promise<void> => {
      let starts = 0
      void world.process('job', async () => {
        world.log(`start ${++starts}`)
        await sleep(1e6)
      })
      await sleep(120_000)
      if (starts > 1) throw new Error('the job ran twice')
    }

    const message = await failureOf({ members: 0 }, scenario)
    expect(message).toMatch(/Shrunk from \d+ random faults to 1\./)

    const [, seed, fault] = /\{ seed: (\d+), onlyFaults: \[(\d+)\] \}/.exec(message) ?? []
    const replayed = await failureOf({ members: 0, seed: Number(seed), onlyFaults: [Number(fault)] }, scenario)

    expect(replayed.split('This was a replay')[0]).toBe(message.split('Shrunk')[0])
    expect(replayed).toMatch(/ s {2}job +start 2/)
  })

  test('a scenario that keeps state between runs is reported as unrepeatable', async () => {
    let runs = 0

    // The first run fails. `simulateCluster` repeats a failed seed before it shrinks it, and that second run passes.
    const message = await failureOf(alone, async () => expect(runs++).toBe(1))

    expect(message).toContain('A second run of seed 1 was different')
  })

  test.each<SimulateClusterOptions>([{}, { faults: [], extraFaults: ['clock-jump'] }])(
    'there is a warning if no fault ever began: %j',
    async (options) => {
      using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()

      await simulateCluster({ members: 0, seeds: 2, ...options }, async (world) => world.heal())

      expect(warn).toHaveBeenCalledWith(expect.stringContaining('before its first fault'))
    },
  )

  test.each([
    [{ seeds: 0 }, '`seeds` must be an integer of at least 1'],
    [{ seeds: '2' }, 'simulateCluster: `seeds` must be an integer of at least 1, but got "2"'],
    [{ seed: 1, onlyFaults: 3 }, '`onlyFaults` must be an array of fault numbers, but got 3'],
    [{ member: 3 }, 'simulateCluster has no option `member`: did you mean `members`?'],
    [{ faults: ['fire'] }, 'unknown fault type "fire"'],
    [{ engine: 'pbft' }, '`engine` must be one of "raft", "multi-paxos"'],
    [{ onlyFaults: [1] }, 'onlyFaults needs the seed'],
    // These options are valid, so the scenario runs, and names a member that does not exist.
    [alone, 'no member or process is named m9'],
  ])('bad input is explained: %j', async (options, expected) => {
    const scenario = async (world: World): Promise<unknown> => world.inject('crash', 'm9')

    expect(await failureOf(options as SimulateClusterOptions, scenario)).toContain(expected)
  })
})

describe('scripted faults', () => {
  const faults = [
    'power-failure',
    'crash',
    'shutdown',
    'pause',
    'partition',
    'drop-outgoing',
    'firewall',
    'hanging-disk',
  ] as const

  test.each(faults)('after %s at the leader, another member takes over and no write is lost', async (type) => {
    await simulateCluster(calm, async (world) => {
      const client = world.connect()
      await client.put('key', 'kept')
      const leader = await world.leader()

      world.inject(type, leader)
      // This write may fail, while the client still talks to the old leader.
      await client.put('other', '').catch(tolerate)
      await sleep(10_000)

      expect(await world.leader()).not.toBe(leader)
      await world.heal()
      expect((await client.get('key'))?.value).toBe('kept')
    })
  })

  test('a paused process loses its lock', async () => {
    await simulateCluster({ ...calm, engine: 'multi-paxos' }, async (world) => {
      const held = await world.process('holder', async () => world.connect().lock('job', { ttl: 2 }))

      world.inject('pause', 'holder')

      const next = await world.connect().lock('job')

      expect(next.token).toBeGreaterThan(held.token)
    })
  })

  test('a write on a half-open connection has an unknown outcome, and the next one succeeds', async () => {
    await simulateCluster({ ...calm, members: 1 }, async (world) => {
      const client = world.connect()
      await client.put('key', '1')

      world.inject('half-open', 'm1')

      await expect(client.put('key', '2')).rejects.toThrow(Unknown)
      await client.put('key', '3')
    })
  })

  test('replicate() runs in processes, and its data survives a power failure of all of them', async () => {
    const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
    const machine = { initial: () => 0, apply: (sum: number, n: number) => sum + n }
    await simulateCluster(alone, async (world) => {
      const sums: number[] = []
      for (const node of Object.keys(members)) {
        void world.process(node, async () => {
          const replica = await replicate({ node, members, machine, data: 'data', insecure: true })
          sums.push(await replica.propose(1))
        })
      }
      await sleep(5000)

      for (const node of Object.keys(members)) world.inject('power-failure', node, { duration: 1000 })
      await sleep(8000)

      // Each of the three processes adds 1 at each of its two starts. A lost command would repeat a sum.
      expect(sums.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6])
    })
  })
})
