import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { defaultMemberOptions } from '../../../src/member/index.ts'
import { slowestLink, startLedByA } from '../../fixtures/member/slow-links.ts'

// With the default settings, a cluster on long and narrow links serves requests, keeps a working leader, and replaces a
// dead one. `slowestLink` is the worst link that Synod supports: a round trip of 300 ms, and 10 Mbit/s.
//
// Times are simulated, in milliseconds. `timeWrites` and `timeReads` make `count` requests at each given member,
// `interval` apart, and return their latencies. A failure counts as Infinity. `run(ms, until)` returns whether `until`
// became true in that time.

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('the slowest supported links serve reads and writes at every member, under one leader', () => {
    const { cluster, timeWrites, timeReads } = startLedByA(engine, { links: slowestLink })
    const { term } = cluster.runningMember('a').status

    const reads = timeReads(cluster.members, { count: 10, interval: 70 })
    const writes = timeWrites(cluster.members, { bytes: 100, count: 20, interval: 200 })

    // A read needs one round trip. A write needs at least two at a follower, and the same bound must also hold for
    // PBFT, which has more phases.
    expect(Math.max(...reads)).toBeLessThan(1.1 * slowestLink.roundTrip)
    expect(Math.max(...writes)).toBeLessThan(4.5 * slowestLink.roundTrip)
    expect(cluster.runningMember('a').status.term).toBe(term)
  })

  test('a distant follower catches up after a restart, without further writes', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: slowestLink })
    const last = cluster.members.at(-1) ?? ''

    cluster.kill(last)
    timeWrites(['a'], { bytes: 100, count: 20, interval: 100 })
    cluster.start(last)

    expect(cluster.runUntilAgreed()).toBe(true)
  })

  test('a leader that dies with large values in flight is replaced', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: slowestLink })

    // These 5 MB take four seconds at 10 Mbit/s, so the leader dies in the middle of them.
    cluster.schedule.after(2500, () => cluster.kill('a'))
    timeWrites(['b'], { bytes: 500_000, count: 10, interval: 1 })

    expect(cluster.put('c', 1)).toBeTypeOf('number')
  })
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test('an overloaded link rejects the excess, and is free again soon', () => {
    const proposals = { ...defaultMemberOptions.proposals, commandBytes: 10_000 }
    const { timeWrites } = startLedByA(engine, { links: { roundTrip: 60, megabits: 0.2 }, options: { proposals } })

    // A command is a batch of writes, and here holds about one. The link needs 40 seconds for all of these.
    const latencies = timeWrites(['a'], { bytes: 10_000, count: 100, interval: 1 })
    expect(latencies).toContain(Infinity)

    const [latency] = timeWrites(['a'], { bytes: 10 })
    expect(latency).toBeLessThan(2000)
  })

  test.each([
    { megabits: 10, expected: { index: expect.any(Number) } },
    { megabits: 0.1, expected: { detail: { code: 'not-caught-up' } } },
  ])('a distant learner is promoted during writes only if it keeps up: $megabits Mbit/s', ({ megabits, expected }) => {
    const { cluster, timeWrites } = startLedByA(engine, { linksTo: { c: { roundTrip: 300, megabits } } })
    cluster.change('a', { type: 'demote', id: 'c' })

    // The writes last four seconds, and the promotion is requested halfway. They amount to 0.16 Mbit/s, which is more
    // than the slower link carries.
    let outcome: unknown
    const promote = () =>
      cluster.runningMember('a').change([{ type: 'promote', id: 'c' }], (result) => (outcome = result))
    cluster.schedule.after(2000, () => cluster.act('a', promote))
    timeWrites(['a'], { bytes: 1000, count: 80, interval: 50 })

    expect(outcome).toMatchObject(expected)
  })

  test('a value that takes six election timeouts to arrive does not cost the leader its term', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: { roundTrip: 60, megabits: 1 } })
    const { term } = cluster.runningMember('a').status

    // 750,000 bytes take six seconds at 1 Mbit/s.
    const latencies = timeWrites(['a'], { bytes: 750_000 })
    expect(latencies).not.toContain(Infinity)
    expect(cluster.runningMember('a').status.term).toBe(term)
  })

  test('a leader does not wait forever for a transfer', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: { roundTrip: 60, megabits: 0.1 } })

    // This value would take a minute to arrive.
    timeWrites(['a'], { bytes: 750_000 })
    expect(cluster.run(15_000, () => !cluster.runningMember('a').status.leading)).toBe(true)
  })

  test('failover takes one election', () => {
    const { cluster, timeWrites } = startLedByA(engine, { links: slowestLink })
    const { term } = cluster.runningMember('a').status

    cluster.kill('a')

    const [latency] = timeWrites(['b'], { bytes: 10 })
    // This is the fewest round trips that a failover needs: see "Between regions" in bench/results.md.
    const idealFailoverAndWrite = 3.5 * slowestLink.roundTrip
    expect(latency).toBeLessThan(1.5 * idealFailoverAndWrite)
    expect(cluster.runningMember('b').status.term).toBe(term + 1)
  })
})
