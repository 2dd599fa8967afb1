import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { collections, connect as connectReplicas, replicate, table } from 'synod'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { retry } from '../../../test/fixtures/planted-bugs.ts'
import { reportOf } from '../../../test/fixtures/simulation/scripted-report.ts'
import type { World } from '../world.ts'

// The timeline in a failure's report shows each call, and folds a long run: unimportant lines are then only counted.
// `reportOf` runs a scenario, fails it on purpose with an error that names `job-77`, and returns the report. `retry`
// repeats a call until it succeeds.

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

  // The failed put is shown. Later comes a count of folded puts, and on the next line the put that the error names.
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

  // Three consecutive lines: the request begins, the server logs its effect, and the request fails.
  expect(report).toMatch(/POST \S+ begins\n.*ordered\n.*POST .*ECONNRESET/)
})

test('each call of a replica or of its client has one line', async () => {
  const machine = collections(
    { jobs: table<number, boolean>() },
    {
      execution: 'all',
      commands: { add: ({ jobs }, id: number) => jobs.set(id, true) },
      queries: { count: ({ jobs }) => jobs.size },
    },
  )
  const scenario = async (world: World): Promise<void> => {
    await world.process('a', async () => {
      const clients = { listen: 'a:8000', insecure: true }
      const replica = await replicate({
        create: today(),
        node: 'a',
        members: { a: 'a:7000' },
        machine,
        data: 'data',
        insecure: true,
        clients,
      })
      // Give the replica time to elect itself.
      await sleep(1000)
      await replica.commands.add(1)
      await replica.read(({ jobs }) => ({ size: jobs.size }))
    })
    const { commands, queries } = connectReplicas<typeof machine>(['a:8000'])
    await commands.add(2, { key: 'k' })
    await queries.count()
  }

  const report = await reportOf(scenario, { members: 0 })

  // Take each line that has a call, from the name of the function on.
  const calls = report.match(/\S+\(.*/g)
  expect(calls).toEqual([
    'commands.add(1) → undefined',
    'read(…) → { size: 1 }',
    'commands.add(2, { key: "k" }) → undefined',
    'queries.count() → 2',
  ])
})

test("a user's text cannot forge lines or control the terminal", async () => {
  const clearScreen = '\u001B[2J'

  const report = await reportOf(async (world) => world.log(`a\nb${clearScreen}`), { members: 0 })

  expect(report).toContain('a\\nb\\x1b[2J')
})
