import type { Bottleneck } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { memberNames } from '../../../packages/server/src/simulation/member-configs.ts'
import { checkOverload, type Overload } from './overload.ts'

// @module-tag slow
// Its quicker twin is test/connect/overload.sim.test.ts.

// Goal: at twice the capacity, with retries, most of the capacity goes to writes that succeed, and a patient client is
// not refused.
// Method: run `checkOverload`, a check of the campaign `server`, in a simulated cluster with one bottleneck. It
// offers twice the writes that the bottleneck allows (`capacity`, per second), and throws if too few of them succeed.

const overload: Overload = {
  capacity: 10,
  valueBytes: 10,
  burstSeconds: 6,
  through: 'leader',
  timeoutMs: 2000,
  hasDeadline: true,
  reconnects: false,
}

// Writers that reconnect need the faster link. On the slower one, the cluster does not reach the required goodput.
test.for([
  { where: 'on one connection', reconnects: false, capacity: 10, megabits: 1 },
  { where: 'on new connections', reconnects: true, capacity: 25, megabits: 4 },
])('an overloaded link serves writers that cancel without a deadline, and retry $where', async (writers) => {
  const { reconnects, capacity, megabits } = writers
  const speeds = { bandwidth: megabits }
  const bytesPerSecond = (megabits * 1_000_000) / 8
  const valueBytes = bytesPerSecond / capacity
  const withoutDeadlines = { ...overload, hasDeadline: false, reconnects, capacity, valueBytes, burstSeconds: 2 }

  const { failure } = await simulateCheck({ speeds }, async (trial) => checkOverload(trial, withoutDeadlines))

  expect(failure).toBeUndefined()
})

test('an overloaded state machine serves writers with deadlines', async () => {
  // Each member takes 100 ms to apply a write.
  const bottlenecks = memberNames(3).map((node): Bottleneck => ({ type: 'apply', node, time: 100 }))

  const { failure } = await simulateCheck({ bottlenecks }, async (trial) => checkOverload(trial, overload))

  expect(failure).toBeUndefined()
})
