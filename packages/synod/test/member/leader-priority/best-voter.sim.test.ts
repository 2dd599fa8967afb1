import { describe, expect, test, vi } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { electionTimeout } from '../../fixtures/health-cluster.ts'
import { PriorityCluster, startLedByPreferredA } from '../../fixtures/member/priority-cluster.ts'

// Leadership moves to the voter with the highest priority, with as few transfers as possible. A priority counts once
// its member has been healthy for ten election timeouts.
//
// A new cluster is already running, and has the leader `leaderId`. `runTimeouts(n)` runs for n election timeouts.
// `priorityTransfers` lists the target of each transfer that a priority has caused. A membership change that succeeds
// returns its log `index`.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each(['a', 'b', 'c'])('leadership moves to %s and stays there', (id) => {
    const cluster = new PriorityCluster(engine, { priorities: { a: 1, b: 1, c: 1, [id]: 2 } })
    const firstLeader = cluster.leaderId

    cluster.runTimeouts(30)

    expect(cluster.leaderId).toBe(id)
    expect(cluster.priorityTransfers).toEqual(firstLeader === id ? [] : [id])
  })

  test('equal priorities move nothing', () => {
    const cluster = new PriorityCluster(engine, { priorities: { a: 1, b: 1, c: 1 } })

    cluster.runTimeouts(30)

    expect(cluster.priorityTransfers).toEqual([])
  })

  test('leadership moves in one step if the best member starts a little after the second best', () => {
    const priorities: Record<NodeId, number> = {}
    const cluster = new PriorityCluster(engine, { priorities })
    const followers = cluster.followers()

    // A member reads its priority at its start. The first follower gets 1, and the second, restarted later, gets 2.
    for (const [i, id] of followers.entries()) {
      priorities[id] = i + 1
      cluster.restartAfterFourTimeouts(id)
      cluster.runTimeouts(2)
    }
    cluster.runTimeouts(25)

    expect(cluster.priorityTransfers).toEqual(followers.slice(1))
  })

  test.each(['b', 'c'])(
    'a stopping leader hands over to %s, the second best, and leads again after its restart',
    (id) => {
      const cluster = startLedByPreferredA(engine, { priorities: { a: 2, [id]: 1 } })

      cluster.beginStop('a')
      expect(cluster.becomesLeader(id, { withinTimeouts: 0.2 })).toBe(true)

      cluster.restartAfterFourTimeouts('a')
      expect(cluster.becomesLeader('a', { withinTimeouts: 8 })).toBe(false)
      expect(cluster.becomesLeader('a', { withinTimeouts: 5 })).toBe(true)
    },
  )

  test('a learner leads only after its promotion', () => {
    const cluster = new PriorityCluster(engine, { priorities: { d: 1 } })
    cluster.change(cluster.leaderId, { type: 'addLearner', id: 'd', contact: '' })
    cluster.add('d')
    cluster.start('d')

    cluster.runTimeouts(20)
    expect(cluster.priorityTransfers).toEqual([])

    expect(cluster.change(cluster.leaderId, { type: 'promote', id: 'd' })).toHaveProperty('index')
    expect(cluster.becomesLeader('d', { withinTimeouts: 5 })).toBe(true)
  })

  test('leadership moves under load with round trips of 0.3 election timeouts', () => {
    const pairs = [
      ['a', 'b'],
      ['a', 'c'],
      ['b', 'c'],
    ] as const
    const bottlenecks = pairs.map((between) => ({
      type: 'link' as const,
      between,
      roundTrip: 0.3 * electionTimeout,
      megabits: 10,
    }))
    const cluster = startLedByPreferredA(engine, { priorities: { a: 2, b: 1 }, bottlenecks })
    using transfer = vi.spyOn(cluster.runningMember('a').engine, 'transfer')

    cluster.runUnderLoad({ timeouts: 3, writingAt: 'c' })
    cluster.beginStop('a')
    cluster.runUnderLoad({ timeouts: 3, writingAt: 'c' })
    expect(cluster.leaderId).toBe('b')
    // The first attempt to hand over has succeeded.
    expect(transfer.mock.calls).toEqual([['b']])

    cluster.restartAfterFourTimeouts('a')
    cluster.runUnderLoad({ timeouts: 20, writingAt: 'c' })
    expect(cluster.leaderId).toBe('a')
    expect(cluster.priorityTransfers).toEqual(['a'])
  })
})

test('PBFT refuses a priority', () => {
  expect(() => new PriorityCluster('pbft', { priorities: { a: 1 } })).toThrow('rotates leadership')
})
