import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { failuresIn, LoadedCluster, narrowLinks, type Outcome } from '../../fixtures/member/loaded-cluster.ts'

// An overloaded member spends its capacity on writes whose callers still wait. `measureGoodput` starts writers at a
// steady rate for 16 seconds, and returns the number of writes per second that succeed within their timeout.
//
// `write` and `writeMany` start writes in the background. An internal write is one of the member itself, without a
// caller. All times are simulated, in milliseconds.

const impatientWrite = { bytes: 20_000, timeout: 2000 }
/** The number of those writes that a narrow link carries per second: 4 Mbit/s are 500,000 bytes per second. */
const linkCapacity = 25

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('at twice the capacity of the links, most of it goes to writes that succeed', () => {
    const loaded = new LoadedCluster(engine, narrowLinks)

    const goodput = loaded.measureGoodput([loaded.leader], { ...impatientWrite, perSecond: 2 * linkCapacity })

    expect(goodput).toBeGreaterThan(0.8 * linkCapacity)
    // The leader has dropped some writes, which shows that it really was overloaded.
    expect(loaded.cluster.runningMember(loaded.leader).counters.proposalsShed).toBeGreaterThan(0)
  })
})

test('at twice the capacity of slow disks, most of it goes to writes that succeed', () => {
  // A member batches writes into commands of up to `commandBytes`, here about 20 writes each. A sync takes 400 ms, and
  // stores at most two commands, so the capacity is low.
  const slow = { syncTime: 400, commandBytes: 10_000 }
  const write = { bytes: 496, timeout: 2000 }

  // First measure the capacity: the writes per second that such a cluster serves if its callers wait forever.
  const reference = new LoadedCluster('raft', slow)
  const served = reference.writeMany(reference.leader, { count: 1000, interval: 0, bytes: write.bytes })
  reference.cluster.run(6000)
  const capacity = served.length / 6

  const loaded = new LoadedCluster('raft', slow)

  const goodput = loaded.measureGoodput([loaded.leader], { ...write, perSecond: 2 * capacity })

  expect(goodput).toBeGreaterThan(0.8 * capacity)
})

test('under overload at all members, internal operations stay fast and a large patient write gets through', () => {
  const loaded = new LoadedCluster('raft', narrowLinks)
  const [follower = 'b'] = loaded.cluster.followers()

  // Schedule three internal writes and a large one for the middle of the 16 seconds of overload.
  const internal: Outcome[] = []
  const large: Outcome[] = []
  for (const delay of [7000, 8000, 9000])
    loaded.write(follower, { delay, bytes: 20, isInternal: true }, (outcome) => internal.push(outcome))
  loaded.write(follower, { delay: 9000, bytes: 500_000, timeout: 10_000 }, (outcome) => large.push(outcome))

  // Only the load matters here, and not its result.
  loaded.measureGoodput(loaded.cluster.members, { ...impatientWrite, perSecond: 2 * linkCapacity })

  expect(internal).toHaveLength(3)
  expect(failuresIn(internal)).toEqual([])
  expect(Math.max(...internal.map(({ took }) => took))).toBeLessThan(1000)
  expect(large).toMatchObject([{ failure: undefined }])
})
