import { versioned } from 'synod'
import { expect, test } from 'vitest'
import { Cluster, failure, longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `synod replicate` lists, retries and drops the timers of a state machine that have failed. `cluster.run` runs the
// command at member a, and `failure(code, text)` matches an exit code and part of an error.

test('failed timers are shown, retried and dropped', async () => {
  const cluster = await Cluster.withPortsFor(1)
  // The command 0 sets the timers t and u. Each is due at once and adds -1, which fails until the sum has been raised.
  const withTimers = versioned({
    version: 1,
    initial: () => 0,
    apply(sum: number, add: number, { schedule }) {
      const dueAt = 0
      if (add === 0) for (const name of ['t', 'u']) schedule(name, dueAt, -1)
      if (sum + add < 0) throw new RangeError('the sum is negative')
      return sum + add
    },
  })
  const a = await cluster.start('a', { machine: withTimers })

  await a.propose(0)
  await expect.poll(() => a.prometheusMetrics(), longTimeout).toContain('timers_failed 2')

  expect((await cluster.run('status')).stdout).toContain('timers: 2 failed, 0 waiting')
  expect((await cluster.run('timers')).stdout).toMatch(/^t +failed .* RangeError: the sum is negative$/m)

  // Raise the sum, so that a retry succeeds. There is no timer x.
  await a.propose(5)
  const retried = await cluster.run('retry-timers', 't')
  const dropped = await cluster.run('drop-timers', 'u', 'x')

  expect(retried).toMatchObject({ code: 0, stdout: '1 timer retried\n' })
  expect(dropped).toMatchObject({ code: 1, stdout: '1 timer dropped\n', stderr: expect.stringContaining('named "x"') })
  // The retried timer has subtracted 1 from 5, and the dropped one has not.
  await expect.poll(async () => a.read(), longTimeout).toBe(4)
  const remaining = await cluster.run('timers', '--json')
  expect(JSON.parse(remaining.stdout)).toEqual({ timers: [] })

  // An empty name is invalid.
  expect(await cluster.run('drop-timers', '')).toMatchObject(failure(1, '1 to 256 characters'))
})
