import { describe, expect, it } from 'vitest'
import { numbersFromTo, TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A Raft member that has missed entries which the leader has since discarded catches up from the leader's snapshot.
// Pitfalls are listed by number in verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. `startPut(member, number)` submits one without waiting.
// `puts(from, to)` appends a range of them at the leader, and `putsAt` at a given member. A few hundred are enough to
// make the leader discard entries. `run(ms, until?)` advances the simulated time.

describe('a member', () => {
  it('catches up from a chunked snapshot after a long absence', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 5)
    const [away = 'b', writer = 'c'] = cluster.followers()
    cluster.kill(away)
    cluster.putsAt(writer, 6, 400)

    cluster.start(away)

    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.machines.get(away)?.operations).toEqual(numbersFromTo(1, 400))
    expect(cluster.logs).toContain(`${away} info installed a snapshot`)
  })

  it('pitfall F4: a client whose command is covered by an installed snapshot gets Unknown promptly', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    const [away = 'b', writer = 'c'] = cluster.followers()
    const write = cluster.startPut(away, 1000)

    // Run just long enough for the command to leave its origin. It reaches the leader and is committed, but the origin
    // never hears of that.
    cluster.run(0.2)
    for (const other of cluster.members) cluster.dropMessages({ from: other, to: away })
    cluster.putsAt(writer, 1, 300)
    expect(write.outcome).toBeUndefined()

    // The origin now gets a snapshot, which does not say what became of the command.
    cluster.heal()
    const healed = cluster.now
    cluster.run(20_000, () => write.outcome !== undefined)

    expect(write.outcome).toMatchObject({ name: 'Unknown' })
    expect(cluster.now - healed).toBeLessThan(3_000)
    expect(cluster.logs).toContain(`${away} info installed a snapshot`)
  })

  it('pitfall F1: a member that needs a snapshot catches up despite repeated interruptions', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    const [away = 'b', writer = 'c'] = cluster.followers()
    cluster.kill(away)

    // 1,500 numbers make a snapshot of a dozen chunks. They are written 15 at a time, which is quicker to simulate.
    for (let last = 15; last <= 1500; last += 15) {
      for (const value of numbersFromTo(last - 14, last - 1)) cluster.startPut(writer, value)
      cluster.putsAt(writer, last, last)
    }

    // Until it has installed the snapshot, the member is connected for only 4 ms at a time. Each interruption outlasts
    // its retry interval of 50 ms.
    cluster.start(away)
    for (let i = 0; i < 200 && cluster.runningMember(away).applied === 0; i++) {
      cluster.run(4)
      cluster.isolate(away)
      cluster.run(60)
      cluster.heal()
    }

    // It has installed the snapshot while the interruptions went on.
    expect(cluster.runningMember(away).applied).toBeGreaterThan(0)
    expect(cluster.runUntilAgreed()).toBe(true)
    // The interruptions have caused few elections, if any.
    const leader = cluster.leader() ?? 'a'
    expect(cluster.runningMember(leader).status.term).toBeLessThan(5)
  })
})
