import { describe, expect, test } from 'vitest'
import { electionTimeout } from '../../fixtures/health-cluster.ts'
import { startLedByPreferredA } from '../../fixtures/member/priority-cluster.ts'

// When an operator moves leadership away from the preferred member with `transfer`, the priorities do not undo that for
// 300 election timeouts.
//
// The cluster starts with the leader a, which has the highest priority. `leaderId` is the current leader.
// `priorityTransfers` lists the target of each transfer that a priority has caused.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test("an operator's choice lasts for 300 election timeouts, even if the previous leader restarts", () => {
    const cluster = startLedByPreferredA(engine, { priorities: { a: 2, b: 1 } })

    expect(cluster.runningMember('a').transfer('c')).toBe(true)
    cluster.run(electionTimeout / 10)
    cluster.restartAfterFourTimeouts('a')

    // About 294 of the 300 timeouts have passed after this, so a gets its leadership back within ten more.
    cluster.runTimeouts(290)
    expect(cluster.leaderId).toBe('c')
    expect(cluster.priorityTransfers).toEqual([])
    expect(cluster.becomesLeader('a', { withinTimeouts: 10 })).toBe(true)
  })

  test("a crash just after leadership was moved back does not count as an operator's choice", () => {
    const cluster = startLedByPreferredA(engine)

    // The operator moves leadership to c, and back. At the first transfer, a tells its peers that it leaves on request.
    expect(cluster.runningMember('a').transfer('c')).toBe(true)
    cluster.runTimeouts(4)
    expect(cluster.runningMember('c').transfer('a')).toBe(true)
    cluster.run(electionTimeout / 10)

    // If the peers still believed that, the next leader would stay for 300 timeouts, as the operator's choice.
    cluster.kill('a')
    cluster.runTimeouts(3)
    cluster.start('a')

    expect(cluster.becomesLeader('a', { withinTimeouts: 50 })).toBe(true)
  })
})
