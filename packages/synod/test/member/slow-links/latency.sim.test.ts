import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { regionalLink, startLedByA, syncTime, type LinkedCluster } from '../../fixtures/member/slow-links.ts'

// Between regions, requests take no more round trips than needed, even if many are in flight. A bound such as
// `1.15 * x` allows 15% more than the ideal value x.
//
// Times are simulated, in milliseconds. `timeWrites` and `timeReads` make `count` requests at each given member,
// `interval` apart, and return their latencies. A failure counts as Infinity. `run(ms, until)` returns whether `until`
// became true in that time. `onFrame` sees each message between members, and drops it by returning false.

/** The ideal latency of a write at the leader: a round trip of 60 ms to a follower, and a disk sync of 2 ms. */
const idealWriteAtLeader = regionalLink.roundTrip + syncTime
/** A follower's write needs another round trip, to the leader and back. */
const idealWriteAtFollower = idealWriteAtLeader + regionalLink.roundTrip

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test('requests between regions do not wait for each other', () => {
    const { timeWrites, timeReads } = startLedByA(engine, { links: regionalLink })

    const leaderWrites = timeWrites(['a'], { bytes: 100, count: 200, interval: 1 })
    const followerWrites = timeWrites(['b'], { bytes: 100, count: 200, interval: 1 })
    const reads = timeReads(['a', 'b'], { count: 100, interval: 1 })

    expect(Math.max(...leaderWrites)).toBeLessThan(1.15 * idealWriteAtLeader)
    expect(Math.max(...followerWrites)).toBeLessThan(1.15 * idealWriteAtFollower)
    expect(Math.max(...reads)).toBeLessThan(1.1 * regionalLink.roundTrip)
  })

  test('callers that begin together with large values do not keep waiting for each other', () => {
    const { cluster } = startLedByA(engine, { links: regionalLink })
    const latencies: number[] = []
    // One caller at the follower b, which starts its next write as soon as the last one is applied. `act` runs a
    // function as an event of that member.
    const keepWriting = (): void => {
      const began = cluster.now
      const applied = (): void => {
        latencies.push(cluster.now - began)
        cluster.schedule.after(0, () => cluster.act('b', keepWriting))
      }
      cluster
        .runningMember('b')
        .submit(new Uint8Array(100_000), { applied, readable: applied, failed: () => expect.fail() })
    }

    const callers = 16
    for (let caller = 0; caller < callers; caller++) cluster.act('b', keepWriting)

    // In a round, each caller writes once.
    const rounds = 4
    expect(cluster.run(10_000, () => latencies.length >= rounds * callers)).toBe(true)

    // At first the values queue up on the link, which spreads the callers out. After two rounds, a write should only
    // wait for its own value to be sent twice: to the leader, and from there.
    const afterTwoRounds = latencies.slice(2 * callers)
    const sendTime = 8 // For 100,000 bytes at 100 Mbit/s.
    expect(Math.max(...afterTwoRounds)).toBeLessThan(1.15 * (idealWriteAtFollower + 2 * sendTime))
  })

  test('members that all write share the limit of undecided commands', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: regionalLink })

    const latencies = timeWrites(cluster.members, { bytes: 10, count: 450, interval: 2 })

    // Three members have made 1,350 writes. Only the last ones must be fast, since the load has settled by then.
    const lastThird = latencies.slice(-450)
    expect(Math.max(...lastThird)).toBeLessThan(1.15 * idealWriteAtFollower)
  })

  test('a lost entry is resent while later ones keep the link busy', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: regionalLink })
    // Without c, every commit needs b.
    cluster.kill('c')

    let entries = 0
    // The tenth entry for b is lost. Smaller frames carry no entry.
    cluster.onFrame = (_from, to, frame) => {
      if (to !== 'b' || frame.length < 500) return true

      entries++
      return entries !== 10
    }

    const latencies = timeWrites(['a'], { bytes: 500, count: 50, interval: 10 })
    expect(Math.max(...latencies)).toBeLessThan(2.5 * idealWriteAtLeader)
  })
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s, before the links have noticed a longer route', (engine) => {
  /** Starts a cluster whose leader believes that a round trip takes no time, although it takes 60 ms. */
  function withStaleRoundTrips(): LinkedCluster {
    const world = startLedByA(engine, { links: regionalLink })
    vi.spyOn(world.cluster.runningMember('a').core.links, 'roundTrip').mockReturnValue(0)
    return world
  }

  test.each([100, 100_000])('a light load of %i bytes does not wait for earlier decisions', (bytes) => {
    const { timeWrites } = withStaleRoundTrips()

    const latencies = timeWrites(['a'], { bytes, count: 30, interval: 12 })

    expect(Math.max(...latencies)).toBeLessThan(1.25 * idealWriteAtLeader)
  })

  test('a heavy load is still batched', () => {
    const { cluster, timeWrites } = withStaleRoundTrips()
    const before = cluster.runningMember('a').status.lastIndex

    timeWrites(['a'], { bytes: 100, count: 1000, interval: 0.25 })

    // The 1,000 writes must have been combined into a few log entries.
    const entriesForAllWrites = cluster.runningMember('a').status.lastIndex - before
    expect(entriesForAllWrites).toBeLessThan(20)
  })
})
