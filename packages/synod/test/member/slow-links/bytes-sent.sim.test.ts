import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { regionalLink, slowestLink, startLedByA } from '../../fixtures/member/slow-links.ts'

// A value crosses each link only once, even if its acknowledgement is very late. `bytesSent['a>b']` counts the bytes
// from a to b. The tests divide that by the total size of the values. The result would be 2 if each value were sent
// twice. It is always a little above 1, because of headers and heartbeats.
//
// Times are simulated, in milliseconds. `timeWrites` makes `count` requests at each given member, `interval` apart, and
// returns their latencies. A failure counts as Infinity.

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test.each([
    { at: 'a', roundTrip: 60 },
    { at: 'b', roundTrip: 300 },
    { at: 'b', roundTrip: 1 },
  ])('large values cross a narrow link once: at $at, $roundTrip ms', ({ at, roundTrip }) => {
    const { cluster, timeWrites, bytesSent } = startLedByA(engine, { links: { roundTrip, megabits: 10 } })
    const { term } = cluster.runningMember('a').status

    const latencies = timeWrites([at], { bytes: 100_000, count: 10, interval: 1 })
    expect(latencies).not.toContain(Infinity)
    cluster.run(2000)

    const copiesOnBusiestLink = Math.max(...Object.values(bytesSent)) / (10 * 100_000)
    expect(copiesOnBusiestLink).toBeLessThan(1.15)
    // The busy links have not caused an election.
    expect(cluster.runningMember('a').status.term).toBe(term)
  })

  test('a follower behind a narrow link is sent each value once, while the others go ahead', () => {
    // The last member is the distant one. A PBFT cluster has four members, and the others have three.
    const far = engine === 'pbft' ? 'd' : 'c'
    const { cluster, timeWrites, bytesSent } = startLedByA(engine, { linksTo: { [far]: slowestLink } })

    timeWrites(['a'], { bytes: 100_000, count: 40, interval: 10 })

    expect(cluster.runUntilAgreed()).toBe(true)
    // A lagging PBFT replica also fetches from each peer in turn.
    const copiesSent = (bytesSent[`a>${far}`] ?? 0) / (40 * 100_000)
    expect(copiesSent).toBeLessThan(engine === 'pbft' ? 1.6 : 1.1)
  })
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test.each([1, 60])('a value that waits for slow disks is not sent again: %d ms', (roundTrip) => {
    const { cluster, timeWrites, bytesSent } = startLedByA(engine, { links: { ...regionalLink, roundTrip } })
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 600

    const [latency] = timeWrites(['a'], { bytes: 100_000 })
    expect(latency).toBeGreaterThan(600)
    const copiesSent = (bytesSent['a>b'] ?? 0) / 100_000
    expect(copiesSent).toBeLessThan(1.1)
  })

  test('a value that heartbeats have overtaken is not sent again while it waits for slow disks', () => {
    const { cluster, timeWrites, bytesSent } = startLedByA(engine, { links: { roundTrip: 60, megabits: 1 } })
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 700

    // At 1 Mbit/s, each value occupies the link for 560 ms, so heartbeats overtake the one that is still queued. Their
    // responses do not acknowledge it, which the leader must not take for a loss.
    const latencies = timeWrites(['a'], { bytes: 70_000, count: 2, interval: 1 })
    expect(latencies).not.toContain(Infinity)
    const copiesSent = (bytesSent['a>b'] ?? 0) / (2 * 70_000)
    expect(copiesSent).toBeLessThan(1.1)
  })

  test('a value that the rounds of reads have overtaken is not sent again either', () => {
    const { cluster, timeWrites, bytesSent } = startLedByA(engine, { links: { roundTrip: 60, megabits: 1 } })
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 700

    // Each read begins a round of its own, so one does after the last regular heartbeat that finds the link busy.
    const ignored = { applied: () => undefined, failed: () => undefined, readable: () => undefined }
    for (let at = 0; at < 1500; at += 10)
      cluster.schedule.after(at, () => cluster.act('a', () => cluster.runningMember('a').read(ignored)))
    const latencies = timeWrites(['a'], { bytes: 70_000, count: 2, interval: 1 })

    expect(latencies).not.toContain(Infinity)
    const copiesSent = (bytesSent['a>b'] ?? 0) / (2 * 70_000)
    expect(copiesSent).toBeLessThan(1.2)
  })
})

test('a distant Raft follower that restarts during writes is sent the missing entries once', () => {
  const { cluster, timeWrites, bytesSent } = startLedByA('raft', { linksTo: { c: { roundTrip: 300, megabits: 1 } } })

  cluster.kill('c')
  cluster.schedule.after(3000, () => cluster.start('c'))
  timeWrites(['a'], { bytes: 2500, count: 120, interval: 50 })

  expect(cluster.runUntilAgreed()).toBe(true)
  const copiesSent = (bytesSent['a>c'] ?? 0) / (120 * 2500)
  expect(copiesSent).toBeLessThan(1.3)
})
