import { expect, test } from 'vitest'
import { LoadedCluster } from '../../fixtures/member/loaded-cluster.ts'

// On a narrow link, the batches in flight form a queue in which writes can no longer be dropped. It must stay well
// below the callers' timeouts, and yet keep the link busy. `measureGoodput` returns the writes per second that succeed
// within their timeout. All times are simulated, in milliseconds.

const bytesPerMegabit = 125_000

test.each([
  { name: 'at the leader', at: 'leader', megabits: 1, bytes: 10_000, timeout: 1000 },
  { name: 'with a hidden timeout', at: 'leader', megabits: 1, bytes: 10_000, timeout: 1000, hidesTimeout: true },
  { name: 'at a follower', at: 'follower', megabits: 1, bytes: 10_000, timeout: 1000 },
  { name: 'with a short timeout', at: 'follower', megabits: 10, bytes: 60_000, timeout: 500 },
  { name: 'between regions', at: 'follower', megabits: 4, roundTrip: 300, bytes: 8000, timeout: 1300 },
])('at twice the capacity of a link, most of it goes to writes that succeed, $name', (row) => {
  const { at, megabits, roundTrip = 1, bytes, timeout, hidesTimeout = false } = row
  const loaded = new LoadedCluster('raft', { megabits, roundTrip })
  const [follower = 'b'] = loaded.cluster.followers()
  const capacity = (megabits * bytesPerMegabit) / bytes

  const write = { bytes, timeout, hidesTimeout, mayBeOvertaken: true, perSecond: 2 * capacity }
  const goodput = loaded.measureGoodput([at === 'leader' ? loaded.leader : follower], write)

  expect(goodput).toBeGreaterThan(0.8 * capacity)
})
