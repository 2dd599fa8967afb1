import { expect, test } from 'vitest'
import { retry } from '../../../test/fixtures/planted-bugs.ts'
import { reportOf } from '../../../test/fixtures/simulation/scripted-report.ts'
import type { World } from '../world.ts'

// The timeline in a failure's report tells what no client can know: whether a failed write was applied, and who holds a
// lock. `reportOf` runs a scenario on one member, fails it on purpose, and returns the report. `retry` repeats a call
// until it succeeds.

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

  // Each fault causes two lines: the failed write, and its retry.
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
    // The write's sync takes 50 ms, so the crash comes in the middle of it.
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
  const expiries = [...report.matchAll(/(?<owner>\w+)'s lease \w+ expired, which deleted "job\//g)]
  expect(expiries.map(({ groups }) => groups?.['owner'])).toEqual(['a'])
  expect(report).toMatch(/ b +lock.* acquired with token \d+, taking over from a/)
  // The summary at the time limit has the waiting call, and on the next line the fault that is still in effect.
  expect(report).toMatch(
    /c waits for lock\("job", \{ ttl: 2 \}\) since .*: the lock is held by b\n {2}pause at a has lasted/,
  )
})
