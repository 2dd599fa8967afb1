import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectReplicas, collections, replicate, table } from 'synod'
import { expect, test } from 'vitest'
import { retry } from '../../../test/fixtures/planted-bugs.ts'
import type { SimulateClusterOptions } from '../options.ts'
import { simulateCluster } from '../simulate-cluster.ts'
import type { World } from '../world.ts'
import { sketch } from './sketch.ts'

// Each test runs a scenario with scripted faults, fails it on purpose, and reads the timeline in the failure's report.
// `retry` repeats a call until it succeeds. A long timeline is folded: runs of unimportant lines are only counted.

/** Runs the scenario once, fails it with an error that names `job-77`, and returns the report. */
async function reportOf(
  scenario: (world: World) => Promise<unknown>,
  options?: SimulateClusterOptions,
): Promise<string> {
  return simulateCluster({ members: 1, seed: 1, onlyFaults: [], ...options }, async (world) => {
    await scenario(world)
    throw new Error('job-77 is wrong')
  }).then(() => 'passed', String)
}

test('of two identical writes that failed as Unknown, only the applied one is marked', async () => {
  const report = await reportOf(async (world) =>
    world.process('writer', async () => {
      const client = world.connect({ namespace: 'app/', timeout: 1000 })
      // With a lost response, the write is applied. On a half-open connection, it never reaches the member.
      for (const type of ['lost-response', 'half-open'] as const) {
        world.inject(type, 'writer')
        await retry(async () => client.put('key', 'same'))
      }
    }),
  )

  const outcomes = report.match(/it WAS APPLIED at revision \d+|it changed nothing|written at revision \d+/g)
  expect(outcomes).toEqual([
    'it WAS APPLIED at revision 2',
    'written at revision 3',
    'it changed nothing',
    'written at revision 4',
  ])
})

test('a write that is first applied after a restart is marked too', async () => {
  const scenario = async (world: World): Promise<void> => {
    const client = world.connect()
    // The crash comes during the write's sync.
    setTimeout(() => world.inject('crash', 'm1', { duration: 100 }), 30)
    await expect(client.put('key', 'value')).rejects.toThrow('unknown')
    await retry(async () => client.get('key'))
  }

  const report = await reportOf(scenario, { syncTime: 50 })

  expect(report).toMatch(/WAS APPLIED at revision 2[^]*"value", written at revision 2/)
})

test('the timeline shows expiries and handovers, and who waits for whom at the time limit', async () => {
  const scenario = async (world: World): Promise<void> => {
    const lock = async (): Promise<unknown> => world.connect().lock('job', { ttl: 2 })
    const released = await world.connect().lock('job')
    await released.release()

    // The lease of a expires during its pause, b takes over, and c waits forever.
    await world.process('a', lock)
    world.inject('pause', 'a')
    await world.process('b', lock)
    await world.process('c', lock)
  }

  const report = await reportOf(scenario, { timeLimit: 8000 })

  expect(report).toContain('release lock "job" with token 2 → released')
  expect(report.match(/\w+'s lease(?= \w+ expired, which deleted "job\/)/g)).toEqual(["a's lease"])
  expect(report).toMatch(/ b +lock.* acquired with token \d+, taking over from a/)
  expect(report).toMatch(
    /c waits for lock\("job", \{ ttl: 2 \}\) since .*: the lock is held by b\n {2}pause at a has lasted/,
  )
})

test('folding keeps an early failure and the calls that the error names', async () => {
  const scenario = async (world: World): Promise<void> =>
    world.process('writer', async () => {
      const client = world.connect()
      for (let i = 0; i < 200; i++) {
        if (i === 30) world.inject('lost-response', 'writer')
        await retry(async () => client.put(`key/${i}`, `job-${i}`))
      }
    })

  const report = await reportOf(scenario)
  const fullReport = await reportOf(scenario, { timeline: 'full' })

  expect(report).toMatch(/"job-30"\) → Unknown[^]*writer put ×\d+\n.*"job-77"\)/)
  expect(report.split('\n').length).toBeLessThan(40)
  // 200 puts, and the retry of the one whose response was lost.
  expect(fullReport.match(/ put\(/g)).toHaveLength(201)
})

test('an HTTP request comes before its effects, and its response can be lost', async () => {
  const scenario = async (world: World): Promise<void> => {
    await world.process('api', async () =>
      createServer((_, response) => {
        world.log('ordered')
        response.end()
      }).listen(80),
    )
    await world.process('user', async () => {
      world.inject('lost-response', 'user')
      await expect(fetch('http://api/', { method: 'POST' })).rejects.toThrow('fetch failed')
    })
  }

  const report = await reportOf(scenario, { members: 0 })

  expect(report).toMatch(/POST \S+ begins\n.*ordered\n.*POST .*ECONNRESET/)
})

test('each call of a replica or of its client has one line', async () => {
  const machine = collections(
    { jobs: table<number, boolean>() },
    {
      commands: { add: ({ jobs }, id: number) => jobs.set(id, true) },
      queries: { count: ({ jobs }) => jobs.size },
    },
  )
  const scenario = async (world: World): Promise<void> => {
    await world.process('a', async () => {
      const clients = { listen: 'a:8000', insecure: true }
      const replica = await replicate({
        node: 'a',
        members: { a: 'a:7000' },
        machine,
        data: 'data',
        insecure: true,
        clients,
      })
      await sleep(1000)
      await replica.commands.add(1)
      await replica.read(({ jobs }) => ({ size: jobs.size }))
    })
    const { commands, queries } = connectReplicas<typeof machine>(['a:8000'])
    await commands.add(2, { key: 'k' })
    await queries.count()
  }

  const report = await reportOf(scenario, { members: 0 })

  const calls = report.match(/\S+\(.*/g)
  expect(calls).toEqual([
    'commands.add(1) → undefined',
    'read(…) → { size: 1 }',
    'commands.add(2, { key: "k" }) → undefined',
    'queries.count() → 2',
  ])
})

test("a user's text cannot forge lines or control the terminal", async () => {
  const report = await reportOf(async (world) => world.log('a\nb\u001B[2J'), { members: 0 })

  expect(report).toContain('a\\nb\\x1b[2J')
})

// `sketch` copies a part of a call's arguments, and returns the function that formats the copy for the timeline.
test('a sketch is bounded, ignores later changes, and runs no getter', () => {
  const value = {
    list: [1, 2, 3, 4, 5, 6, 7, 8],
    bytes: new Uint8Array(1000),
    get trap(): never {
      throw new Error('called')
    },
  }

  const text = sketch(value)
  value.list.length = 0

  expect(text()).toBe('{ list: [1, 2, 3, 4, 5, 6, … 2 more], bytes: <1000 bytes>, trap: … }')
})
