import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { exactly, regionalLink, startLedByA } from '../../fixtures/member/slow-links.ts'

// Over long links, reads succeed, and skip no round trip that they need to be linearizable.
//
// Times are simulated, in milliseconds. `timeReads` makes `count` requests at each given member, `interval` apart, and
// returns their latencies. A failure counts as Infinity. `onFrame` sees each message between members, and drops it by
// returning false.

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test('a late response serves reads, even if the link was not known to be slow', () => {
    const { cluster } = startLedByA(engine, { links: { roundTrip: 0, megabits: 1000 } })
    for (const link of ['a>c', 'c>a']) cluster.link(link).impair({ latency: exactly(400) })

    // The read succeeds, and returns the list, which is still empty.
    expect(cluster.read('c')).toEqual([])
  })

  test('a response does not serve reads that arrived after its request', () => {
    const { timeReads } = startLedByA(engine, { links: regionalLink })

    // Each read needs a round trip of its own. One that used an earlier read's response would be faster.
    const latencies = timeReads(['a', 'b'], { count: 10, interval: 10 })
    expect(Math.min(...latencies)).toBeGreaterThanOrEqual(regionalLink.roundTrip)
  })

  // Before a read, a quorum must confirm that the leader still leads. A follower's request (`confirmingRead`) counts as
  // that follower's confirmation. In a cluster of three, the two are a quorum, so the read takes one round trip. If the
  // request is not enough or does not count, the leader must ask the others, which takes a second round trip.
  test('a read at a follower confirms the leader only if the two are a quorum', () => {
    const { timeReads } = startLedByA(engine, { links: regionalLink, size: 5 })

    const [latency] = timeReads(['b'])
    expect(latency).toBeGreaterThan(2 * regionalLink.roundTrip)
  })

  test('a read does not confirm the leader from a member under repair, or from a later term', () => {
    const { cluster, timeReads, messageTypeOf } = startLedByA(engine, { links: regionalLink })
    const { status, core } = cluster.runningMember('b')

    // A member under repair may have forgotten a vote for a later leader, so its request must not count.
    vi.spyOn(status, 'repairing', 'get').mockReturnValue(true)
    const [latency] = timeReads(['b'])
    expect(latency).toBeGreaterThan(2 * regionalLink.roundTrip)

    // Now send b's request by hand, as if b were in a later term than the leader. The leader must refuse it with the
    // message `unreadable`.
    const types: string[] = []
    cluster.onFrame = (_from, _to, frame) => {
      types.push(messageTypeOf(frame))
      return true
    }
    core.transmit('a', { type: 'confirmingRead', term: status.term + 1, id: 1 })
    cluster.run(100)
    expect(types).toContain('unreadable')
  })
})
