import type { Bottleneck } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { memberConfigs, memberNames } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed, type Setup } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkOverload, type Overload } from './overload.ts'
import { Trial } from './trial.ts'

// Goal: at twice the capacity, with retries, most of the capacity goes to writes that succeed.
// Method: run `checkOverload`, a check of `synod simulate server`, in a simulated cluster with one bottleneck. It
// offers 50 writes per second, and throws if too few of them succeed. Each test's bottleneck allows 25 per second.

const overload: Overload = {
  capacity: 25,
  valueBytes: 10,
  burstSeconds: 6,
  through: 'leader',
  timeoutMs: 2000,
  hasDeadline: true,
}

/** Returns the run's failure, or undefined if the check passes. `limits` creates the bottleneck. */
async function failureOf(changes: Partial<Overload>, limits: Partial<Setup>): Promise<unknown> {
  const hasUsers = false
  const eventCounts = new Map<string, number>()
  const scenario = async (world: SimulatedWorld): Promise<void> =>
    checkOverload(new Trial(world, hasUsers, eventCounts), { ...overload, ...changes })
  const setup = { configs: memberConfigs(3, 'raft'), faults: [], timeLimit: 100_000, scenario, ...limits }

  const seed = 1
  // Put the timers and sockets of Node.js under the simulation for this run.
  const stopIntercepting = intercept()
  const { failure } = await runSeed(setup, seed).finally(stopIntercepting)
  return failure
}

test('an overloaded link serves writers that cancel without a deadline', async () => {
  // A link of 2 Mbit/s carries 25 values of 10 KB per second.
  const writers = { hasDeadline: false, valueBytes: 10_000, burstSeconds: 2 }

  expect(await failureOf(writers, { speeds: { bandwidth: 2 } })).toBeUndefined()
})

test('an overloaded state machine serves writers with deadlines', async () => {
  // Each member takes 40 ms to apply a write.
  const bottlenecks = memberNames(3).map((node): Bottleneck => ({ type: 'apply', node, time: 40 }))

  expect(await failureOf({}, { bottlenecks })).toBeUndefined()
})
