import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted, Unknown } from '@synod/client'
import { describe, expect, test } from 'vitest'
import { cache, consumer, cron, producer, retry } from '../../test/fixtures/planted-bugs.ts'
import { faultNumber } from './random-faults.ts'
import { simulateCluster } from './simulate-cluster.ts'
import type { World } from './world.ts'

// Each scripted fault of `simulateCluster` has the effect that the manual describes, and random faults find the bugs
// that were planted in small programs. `producer`, `consumer`, `cron` and `cache` return such a program as a scenario.
// Their string argument names the bug to plant, and without it they are correct. `world.inject` begins a fault, and
// returns the function that ends it.

/** One seed, one member, and no random faults. */
const calm = { seeds: 1, faults: [], members: 1 } as const

describe('scripted faults', () => {
  test('lost-response applies the next write, spares reads, and then ends', async () => {
    await simulateCluster(calm, async (world) =>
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
    await simulateCluster(calm, async (world) =>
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

  test("clock-jump moves one machine's wall clock, but not its timers", async () => {
    await simulateCluster({ ...calm, members: 0 }, async (world) =>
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
    let percentFast = 0
    const report = await simulateCluster({ ...calm, members: 0 }, async (world) => {
      const finished = world.process('worker', async () => sleep(100_000))
      const start = performance.now()

      world.inject('clock-drift', 'worker')
      await finished
      // The worker has slept for 100 s by its own clock. The scenario's clock has no drift.
      percentFast = 100 * (100_000 / (performance.now() - start) - 1)

      await world.heal()
      // Only a failure's report shows the timeline.
      throw new Error('stop')
    }).then(() => 'passed', String)

    expect(report).toContain(
      `clock-drift at worker, ${Math.abs(percentFast).toFixed(2)}% ${percentFast < 0 ? 'slow' : 'fast'}`,
    )
    expect(report).toMatch(/world\.heal\(\) ends all faults\n.*end of clock-drift/)
  })

  test('compaction fails a watch that was cut off, and world.compact one that starts too early', async () => {
    await simulateCluster(calm, async (world) => {
      const client = world.connect()
      const watched = world.process('watcher', async () =>
        expect(world.connect().watch('key').next()).rejects.toThrow(Compacted),
      )
      await sleep(100)

      // This fault cuts the watcher off, and compacts the store before the watcher reconnects.
      world.inject('compaction', 'watcher', { duration: 1000 })
      for (const value of 'ab') await client.put('key', value)
      await watched

      const { revision } = await client.put('key', 'c')
      await world.compact()
      await expect(client.watch('key', { from: revision - 1 }).next()).rejects.toMatchObject({ oldest: revision })
    })
  })

  test('the replacement of a leader has its data and its vote', async () => {
    await simulateCluster({ ...calm, members: 3 }, async (world) => {
      await world.connect().put('key', 'kept')
      const leader = await world.leader()

      world.inject('replace-member', leader, { duration: 1000 })
      await sleep(1000)
      await world.heal()

      // The cluster now has a quorum only if the replacement votes.
      world.inject('crash', leader === 'm1' ? 'm2' : 'm1')
      expect(await retry(async () => world.connect().get('key'))).toMatchObject({ value: 'kept' })
    })
  })

  test('restore loses the writes since its backup, and clients notice', async () => {
    await simulateCluster(calm, async (world) => {
      const client = world.connect()
      const mirror = await client.mirror('key')
      const lock = await client.lock('job', { ttl: 3 })
      await client.put('key', 'saved')

      const restore = world.inject('restore', 'm1')
      const lost = await client.put('key', 'lost')
      restore()
      await sleep(5000)

      expect(mirror.get('key')?.value).toBe('saved')
      expect(lock.signal.aborted).toBe(true)
      const newLock = await client.lock('job')
      expect(newLock.token).toBeGreaterThan(lost.revision)
    })
  })

  test('a random fault that needs more members is refused', async () => {
    const simulation = simulateCluster({ members: 0, extraFaults: ['compaction'] }, cache())

    await expect(simulation).rejects.toThrow('at least 1, not 0')
  })

  test('a fault that cannot apply is refused', async () => {
    await simulateCluster(calm, async (world) => {
      world.inject('restore', 'm1')
      const cases: [Parameters<World['inject']>, string][] = [
        [['restore', 'm1'], 'a restore is in progress'],
        [['replace-member', 'm1'], '`members` to be at least 3'],
        [['crash', world.leader() as never], 'await world.leader()'],
        [['lost-response', 'm1'], 'name the process that makes the write'],
        [['crash', 'm1', { offset: 1 }], 'offset applies only to clock-jump'],
        [['clock-jump', 'm1', { offset: Number.NaN }], '`offset` must be an integer'],
      ]

      for (const [values, message] of cases) expect(() => world.inject(...values)).toThrow(message)
    })
  })
})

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
    const minutesWithRestart = new Set<number>()

    await simulateCluster({ members: 0, seeds: 3, faults: ['crash'], determinism: 'off' }, async (world) => {
      const start = Date.now()
      const ticks: number[] = []
      void world.process('worker', async () => {
        // A crash ends with its minute at the latest. Subtracting 10 ms counts a restart at the border for that minute.
        minutesWithRestart.add(Math.floor(Math.max(0, Date.now() - start - 10) / minute))
        setInterval(() => ticks.push(Date.now() - start), 1000)
      })
      await sleep(4 * minute)

      const ticksInSecondMinute = ticks.filter((time) => time >= minute && time < 2 * minute)
      expect(ticksInSecondMinute.length, 'the worker was down in a quiet minute').toBeGreaterThanOrEqual(59)
    })

    expect(minutesWithRestart).toEqual(new Set([0, 2]))
  })

  test.each([1, 21, 41])(
    'a blind retry of a single write is found, shrunk and replayed, from seed %i',
    async (first) => {
      const jobCount = 1
      const scenario = producer(jobCount, 'blind retry')

      const report = await simulateCluster({ members: 1, seed: first, seeds: 20 }, scenario).then(
        () => 'passed',
        String,
      )

      expect(report).toMatch(/put\("queue\/1", "job-1"\) → Unknown.*it WAS APPLIED at revision 2/)

      const [, seed, fault] = /seed: (\d+), onlyFaults: \[(\d+)\]/.exec(report) ?? []
      const replay = simulateCluster({ members: 1, seed: Number(seed), onlyFaults: [Number(fault)] }, scenario)
      const timeline = report.split('\n\n')[1]
      await expect(replay).rejects.toThrow(timeline)
    },
  )

  // Each bug's name, its scenario, the options that it needs, and what the report must show.
  const bugs = [
    ['an acknowledgement in two calls', consumer('two calls'), {}, /a job was lost[^]*consumer +restarted/],
    ['a cursor from an earlier term', cron('old cursor'), {}, /ran twice[^]*expired[^]*taking over from/],
    ['a watch from now after an outage', cache('watch from now'), {}, /stale[^]*watch.*→ Rejected/],
    ['a gap between list and watch', cache('gap after list'), {}, /stale[^]*watch\(\{ prefix: "item\/" \}\) begins/],
    ['a merge after Compacted', cache('merge after Compacted'), { faults: ['compaction'] }, /stale[^]*→ Compacted/],
  ] as const
  for (const [name, scenario, options, explanation] of bugs) {
    test(`the default seeds find ${name}`, async () => {
      const simulation = simulateCluster({ members: 1, ...options, determinism: 'off' }, scenario)

      await expect(simulation).rejects.toThrow(explanation)
    })
  }

  test('the correct programs pass', async () => {
    const extraFaults = ['clock-jump', 'compaction', 'replace-member'] as const
    for (const scenario of [producer(20), consumer(), cron()])
      await simulateCluster({ seeds: 1, extraFaults }, scenario)

    const options = { seeds: 2, extraFaults: [...extraFaults, 'restore'], determinism: 'fail' } as const
    await expect(simulateCluster(options, cache())).resolves.toMatchObject({ seeds: 2 })
  })
})
