import { AsyncLocalStorage } from 'node:async_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// A command must behave alike on all members, so it must not see its caller's `AsyncLocalStorage`. The caller keeps its
// own context. The cluster has the single member a.

test('a command never runs in the async context of another request', async () => {
  const cluster = await LocalCluster.create()
  const request = new AsyncLocalStorage<string>()
  const seen = new Set<string | undefined>()
  const apply = (total: number): number => {
    seen.add(request.getStore())
    return total + 1
  }
  const member = await cluster.start({
    ...cluster.options('a', 'a'),
    machine: { ...counter, apply },
    electionTimeout: 1000,
  })
  /** Proposes a command in the context of this user, and returns the user that the caller sees afterwards. */
  const callAs = async (user: string): Promise<string | undefined> =>
    request.run(user, async () => member.propose(1).then(() => request.getStore()))

  for (let round = 0; round < 5; round++) {
    // A caller's context can be inherited only if its call is what wakes the member.
    await sleep(100)
    expect(await Promise.all(['x', 'y'].map(callAs))).toEqual(['x', 'y'])
  }

  // `apply` has never seen a user.
  expect([...seen]).toEqual([undefined])
})
