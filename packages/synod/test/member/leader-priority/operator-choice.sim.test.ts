import { describe, expect, test } from 'vitest'
import { electionTimeout } from '../../fixtures/health-cluster.ts'
import { startLedByPreferredA } from '../../fixtures/member/priority-cluster.ts'

// When an operator moves leadership away from the preferred member with `transfer`, the priorities do not undo that for
// 300 election timeouts.
//
// A new cluster is already running, and has the leader `leaderId`. `runTimeouts(n)` runs for n election timeouts.
// `priorityTransfers` lists the target of each transfer that a priority has caused. `present(id)` returns a running
// member.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test("an operator's choice lasts for 300 election timeouts, even if the previous leader restarts", () => {
    const cluster = startLedByPreferredA(engine, { priorities: { a: 2, b: 1 } })

    expect(cluster.present('a').transfer('c')).toBe(true)
    cluster.run(electionTimeout / 10)
    cluster.restartAfterFourTimeouts('a')

    cluster.runTimeouts(290)
    expect(cluster.leaderId).toBe('c')
    expect(cluster.priorityTransfers).toEqual([])
    expect(cluster.becomesLeader('a', { withinTimeouts: 10 })).toBe(true)
  })

  test("a crash just after leadership was moved back does not count as an operator's choice", () => {
    const cluster = startLedByPreferredA(engine)

    expect(cluster.present('a').transfer('c')).toBe(true)
    cluster.runTimeouts(4)
    expect(cluster.present('c').transfer('a')).toBe(true)
    cluster.run(electionTimeout / 10)

    cluster.kill('a')
    cluster.runTimeouts(3)
    cluster.start('a')

    expect(cluster.becomesLeader('a', { withinTimeouts: 50 })).toBe(true)
  })
})
