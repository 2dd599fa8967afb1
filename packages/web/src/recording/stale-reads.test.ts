import { expect, test } from 'vitest'
import { StaleReads } from './stale-reads.ts'

// In each case, a write to x is sent at time 10, and confirmed at time 20 with revision 3. A read is sent at the time
// `at`, and its response has the given revision. `check` takes a request, its response and the current time, and
// returns an event if that is a stale read. Only the response to a read has a result (`told`).
test.each([
  { read: 'misses a confirmed write', at: 21, key: 'x', revision: 2, isStale: true },
  { read: 'sees the write', at: 21, key: 'x', revision: 3, isStale: false },
  { read: 'began before the write was confirmed', at: 19, key: 'x', revision: 2, isStale: false },
  { read: 'is of another key', at: 21, key: 'y', revision: 2, isStale: false },
])('a read that $read is stale: $isStale', ({ at, key, revision, isStale }) => {
  const reads = new StaleReads()
  reads.check({ at: 10, node: 'b', text: 'x = 2' }, { key: 'x', revision: 3 }, 20)

  const event = reads.check({ at, node: 'a', text: `read ${key}` }, { key, revision, told: 'a value' }, 30)

  expect(event !== undefined).toBe(isStale)
})
