import { describe, expect, test } from 'vitest'
import { startLedByPreferredA } from '../../fixtures/member/priority-cluster.ts'

// A preferred member that is unreliable does not keep interrupting writes. Its priority counts only after a
// _probation_ of 10 election timeouts, during which it must be healthy. The probation grows to 40 after the member's
// second failure, and to 160 after its third. A member fails if it loses leadership, or does not take over when asked.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `runTimeouts(n)` runs for n election timeouts. `priorityTransfers` lists the target of each
// transfer that a priority has caused.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a member that restarts between two checks starts its probation again', () => {
    const cluster = startLedByPreferredA(engine)
    cluster.restartAfterFourTimeouts('a')

    // Each restart is over before the leader's next health check, and comes before the probation would end.
    for (let i = 0; i < 6; i++) {
      cluster.runTimeouts(6)
      cluster.kill('a')
      cluster.start('a')
    }

    expect(cluster.priorityTransfers).toEqual([])
  })

  test('a member that crashes whenever it leads is tried less and less often', () => {
    const cluster = startLedByPreferredA(engine, { priorities: { a: 2, b: 1 } })

    for (const probation of [10, 40, 160]) {
      cluster.restartAfterFourTimeouts('a')
      expect(cluster.becomesLeader('a', { withinTimeouts: probation - 2 })).toBe(false)
      expect(cluster.becomesLeader('a', { withinTimeouts: 10 })).toBe(true)
      cluster.runTimeouts(1)
    }
  })

  test('a member whose link keeps failing loses leadership to the second best', () => {
    const cluster = startLedByPreferredA(engine, { priorities: { a: 2, b: 1 } })

    for (let i = 0; i < 6; i++) {
      cluster.isolate('a')
      cluster.runTimeouts(5)
      cluster.heal()
      cluster.runTimeouts(15)
    }

    expect(cluster.leaderId).toBe('b')
    // Leadership returned after the first failure. Since the second, 15 timeouts are too few for the probation.
    expect(cluster.priorityTransfers.filter((id) => id === 'a')).toEqual(['a'])
  })

  test('a transfer that fails is repeated less and less often, and fails no write', () => {
    const cluster = startLedByPreferredA(engine)
    cluster.restartAfterFourTimeouts('a')
    cluster.runTimeouts(2)

    // An ineligible member ignores transfers. One is tried after 10 timeouts, and another after 40 more.
    // The third would come after the test has ended.
    cluster.runningMember('a').engine.setEligible?.(false)
    const expectWrite = (): void => expect(cluster.write('b')).toBeTypeOf('number')
    cluster.runTimeouts(100, { beforeEach: expectWrite })

    expect(cluster.priorityTransfers).toEqual(['a', 'a'])
  })
})
