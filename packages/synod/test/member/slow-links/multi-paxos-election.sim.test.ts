import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { startLedByA } from '../../fixtures/member/slow-links.ts'
import { ignoreOutcome } from '../../fixtures/member/tally-cluster.ts'

// A Multi-Paxos candidate must collect the undecided values from a quorum, each of which sends them in a _report_. The
// election succeeds even if a report takes several election timeouts to arrive.
//
// Times are simulated, in milliseconds, and the election timeout is one second. `run(ms, until)` returns whether
// `until` became true in that time. `onFrame` sees each message between members, and drops it by returning false.

/** On the tests' links of 1 Mbit/s, a value of this size takes three seconds to send. */
const valueBytes = 375_000

describe('a Multi-Paxos leader dies with an undecided value that takes three election timeouts to report', () => {
  // All other messages are much smaller.
  const carriesTheValue = (frame: Uint8Array): boolean => frame.length >= 1000

  /** Starts `size` members, and kills the leader a once a large value has reached all followers except `missedBy`. */
  function killLeaderWithValueInFlight({ size, missedBy }: { size: number; missedBy?: NodeId }) {
    const { cluster, timeWrites } = startLedByA('multi-paxos', { links: { roundTrip: 300, megabits: 1 }, size })
    const { term } = cluster.runningMember('a').status

    cluster.onFrame = (from, to, frame) => {
      const isDropped = from === 'a' && to === missedBy && carriesTheValue(frame)
      return !isDropped
    }
    cluster.act('a', () => cluster.runningMember('a').submit(new Uint8Array(valueBytes), ignoreOutcome))

    // The value takes three seconds to send, and half a round trip to arrive. No response has reached the leader yet.
    cluster.run(3200)
    cluster.kill('a')
    return { cluster, timeWrites, term }
  }

  test.each([
    { size: 3, missedBy: 'b' },
    { size: 5, missedBy: 'c' },
  ])('one ballot elects a successor: $size members, and $missedBy lacks the value', ({ size, missedBy }) => {
    const { cluster, timeWrites, term } = killLeaderWithValueInFlight({ size, missedBy })

    cluster.run(2000)
    // A small write at c succeeds. If it failed, its latency would be Infinity.
    const latencies = timeWrites(['c'], { bytes: 10 })
    expect(latencies).not.toContain(Infinity)
    // Each ballot has a term of its own, so there was only one.
    expect(cluster.runningMember('c').status.term).toBe(term + 1)
  })

  test('a candidate that drops the report makes way for another', () => {
    const { cluster } = killLeaderWithValueInFlight({ size: 3 })

    // The large reports of the value never reach b, so b cannot complete its ballot.
    cluster.onFrame = (_from, to, frame) => {
      const isDropped = to === 'b' && carriesTheValue(frame)
      return !isDropped
    }
    expect(cluster.run(30_000, () => cluster.runningMember('c').status.leading)).toBe(true)
  })
})
