import type { Bottleneck } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { memberConfigs, memberNames } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed, type Setup } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkOverload, type Overload } from './overload.ts'
import { Trial } from './trial.ts'

// Goal: at twice the capacity, with retries, most of the capacity goes to writes that succeed. Method: the campaign's
// check alone, with one bottleneck at a time.

const overload: Overload = {
  capacity: 25,
  valueBytes: 10,
  burstSeconds: 6,
  through: 'leader',
  timeoutMs: 2000,
  hasDeadline: true,
}

async function failureOf(changes: Partial<Overload>, limits: Partial<Setup>): Promise<unknown> {
  const scenario = async (world: SimulatedWorld): Promise<void> =>
    checkOverload(new Trial(world, false, new Map()), { ...overload, ...changes })
  const setup = { configs: memberConfigs(3, 'raft'), faults: [], timeLimit: 100_000, scenario, ...limits }

  const restore = intercept()
  const { failure } = await runSeed(setup, 1).finally(restore)
  return failure
}

test('an overloaded link serves writers that cancel without a deadline', async () => {
  const writers = { hasDeadline: false, valueBytes: 10_000, burstSeconds: 2 }

  expect(await failureOf(writers, { speeds: { bandwidth: 2 } })).toBeUndefined()
})

test('an overloaded state machine serves writers with deadlines', async () => {
  const bottlenecks = memberNames(3).map((node): Bottleneck => ({ type: 'apply', node, time: 40 }))

  expect(await failureOf({}, { bottlenecks })).toBeUndefined()
})
