import { describe, expect, test } from 'vitest'
import { regionalLink, slowestLink, startLedByA } from '../../fixtures/member/slow-links.ts'

// Over long links, PBFT has several commands in flight without extra delay, and keeps its primary, the member a.
//
// Times are simulated, in milliseconds. `timeWrites` makes `count` requests at each given member, `interval` apart, and
// returns their latencies. A failure counts as Infinity. A message takes 30 ms over a `regionalLink`.

describe('PBFT between regions', () => {
  test('a write takes three message delays at the primary, and four at a backup', () => {
    const { timeWrites } = startLedByA('pbft', { links: regionalLink })

    const atPrimary = timeWrites(['a'], { bytes: 100, count: 100, interval: 3 })
    const atBackups = timeWrites(['b', 'c'], { bytes: 100, count: 100, interval: 3 })

    // The three messages are pre-prepare, prepare and commit. A backup must first send its request to the primary. The
    // margin leaves time for syncs, but not for one more message.
    const messageDelay = regionalLink.roundTrip / 2
    const margin = 1.2
    expect(Math.max(...atPrimary)).toBeLessThan(margin * (3 * messageDelay))
    expect(Math.max(...atBackups)).toBeLessThan(margin * (4 * messageDelay))
  })

  test('the operations of a skipped command are proposed again, and applied once', () => {
    const { cluster, timeWrites } = startLedByA('pbft', { links: regionalLink })
    const { engine } = cluster.runningMember('a')
    const receive = engine.receive.bind(engine)
    // A request names its sender's previous one in `after`, so that the primary queues it behind that one. Without the
    // field, each request replaces the one that is waiting, which is thereby skipped.
    engine.receive = (message, from) => receive({ ...(message as object), after: undefined }, from)

    const latencies = timeWrites(['b'], { bytes: 4, count: 5, interval: 10 })
    // A write at a backup takes 120 ms, and a skipped one is made twice.
    expect(Math.max(...latencies)).toBeGreaterThan(2 * 120)
    expect(latencies).not.toContain(Infinity)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.read('c')).toHaveLength(5)
  })
})

test('PBFT keeps its primary if a large value must reach the only distant replica', () => {
  const { cluster, timeWrites } = startLedByA('pbft', { linksTo: { c: slowestLink } })

  // Without b, a quorum of three needs c. Its link carries 10 Mbit/s, so the value takes more than a second to arrive.
  cluster.kill('b')
  const [latency] = timeWrites(['a'], { bytes: 1_400_000 })

  expect(latency).toBeLessThan(2000)
  // The term is PBFT's view, so no view change has happened.
  expect(cluster.runningMember('d').status.term).toBe(0)
})
