import type { Bottleneck } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { simulateCheck } from '../../../test/fixtures/simulation/campaign-runs.ts'
import { memberNames } from '../member-configs.ts'
import { checkOverload, type Overload } from './overload.ts'

// Goal: at twice the capacity, with retries, most of the capacity goes to writes that succeed, and a patient client is
// not refused.
// Method: run `checkOverload`, a check of `synod simulate server`, in a simulated cluster with one bottleneck. It
// offers 50 writes per second, and throws if too few of them succeed. Each test's bottleneck allows 25 per second.

const overload: Overload = {
  capacity: 25,
  valueBytes: 10,
  burstSeconds: 6,
  through: 'leader',
  timeoutMs: 2000,
  hasDeadline: true,
  reconnects: false,
}

test.for([
  { where: 'on one connection', reconnects: false },
  { where: 'on new connections', reconnects: true },
])('an overloaded link serves writers that cancel without a deadline, and retry $where', async ({ reconnects }) => {
  // A link of 4 Mbit/s carries 25 values of 20 KB per second.
  const speeds = { bandwidth: 4 }
  const withoutDeadlines = { ...overload, hasDeadline: false, reconnects, valueBytes: 20_000, burstSeconds: 2 }

  const { failure } = await simulateCheck({ speeds }, async (trial) => checkOverload(trial, withoutDeadlines))

  expect(failure).toBeUndefined()
})

test('an overloaded state machine serves writers with deadlines', async () => {
  // Each member takes 40 ms to apply a write.
  const bottlenecks = memberNames(3).map((node): Bottleneck => ({ type: 'apply', node, time: 40 }))

  const { failure } = await simulateCheck({ bottlenecks }, async (trial) => checkOverload(trial, overload))

  expect(failure).toBeUndefined()
})
