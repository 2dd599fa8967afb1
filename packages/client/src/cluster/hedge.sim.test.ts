import { expect, test } from 'vitest'
import { simulateCluster } from '../../../server/src/api/testing.ts'

// Goal: a read uses its whole timeout at a slow member, but does not depend on that member. Method: paused members in a
// simulated cluster of three, m1 to m3. The client starts at m1, and its timeout is nine seconds.

/** Returns how many seconds a read takes if the members pause for these times, in milliseconds. */
async function secondsToRead(pauses: Readonly<Record<string, number>>): Promise<number> {
  let seconds = NaN
  await simulateCluster({ seeds: 1, faults: [] }, async (world) => {
    await using client = world.connect({ timeout: 9000 })
    // Connect to m1 while it still responds.
    await client.get('a')

    for (const [name, duration] of Object.entries(pauses)) world.inject('pause', name, { duration })

    const start = performance.now()
    // A serializable read needs only one member, not a majority.
    await client.get('a', { serializable: true })
    seconds = Math.round((performance.now() - start) / 1000)
  })
  return seconds
}

test('a read succeeds if its member responds late, and no other member responds', async () => {
  expect(await secondsToRead({ m1: 7000, m2: Infinity, m3: Infinity })).toBe(7)
})

test('a read also goes to the next member once the first has used its share of the timeout', async () => {
  // Each of the three members has a third of the nine seconds.
  expect(await secondsToRead({ m1: Infinity })).toBe(3)
})
