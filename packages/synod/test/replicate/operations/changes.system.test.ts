import { expect, test } from 'vitest'
import { Feed } from '../../../src/replicate/streams/feed.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { withoutFaults, collect } from '../../fixtures/replicate/observed-counter.ts'

// A member's `changes()` yields its states. The simulated machine is a counter, so each state is a total. `collect`
// returns an array that keeps growing as they arrive.

test('after a restart, `changes` skips the history and yields every new state', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    const fresh = collect(replicas.replica('c').changes())
    for (let i = 0; i < 10; i++) await replicas.replica('c').propose(1)
    await replicas.sleep(500)
    expect(fresh).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])

    const losesPower = false
    replicas.crash('c', losesPower)
    for (let i = 0; i < 10; i++) await replicas.replica('a').propose(1)
    replicas.start('c')
    const seen = collect(replicas.replica('c').changes())
    for (let i = 0; i < 3; i++) await replicas.replica('c').propose(1)
    await replicas.sleep(100)

    // The member went down at 10, and came back at 20. The totals 11 to 19 are skipped, except that the first state may
    // be one that it had before it caught up.
    expect(seen.length).toBeLessThanOrEqual(5)
    expect(seen[0]).toBeGreaterThanOrEqual(10)
    expect(seen.slice(-4)).toEqual([20, 21, 22, 23])
  })
})

test('a state that is changed in place is yielded once for all changes since the last read', async () => {
  // A `Feed` is the stream behind `changes()`. This reader begins with the current state, and has no abort signal.
  const feed = new Feed<number[]>()
  const state = [0]
  const states = feed.from(() => [state], undefined)
  await states.next()

  for (const item of [1, 2, 3]) {
    state.push(item)
    feed.add(state)
  }
  // End the feed without an error.
  feed.end(undefined)

  expect(await states.next()).toMatchObject({ value: [0, 1, 2, 3] })
  expect(await states.next()).toMatchObject({ done: true })
})
