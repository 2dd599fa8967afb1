import { describe, expect, test } from 'vitest'
import { present } from '../../../src/core/index.ts'
import {
  electionTimeout,
  isRepaired,
  leaderOf,
  revertAndLeaveStopped,
  runUntilRepaired,
  startWithThreeWrites,
} from '../../fixtures/member/reverted-members.ts'

// A member whose directory was _reverted_ to an older copy has lost records, and is repaired by its peers. The repair
// finishes whenever a quorum of the other voters is healthy. `revertAndLeaveStopped` copies the member's disk, writes
// the number 4, and puts the copy back.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `putsAt(member, from, to)` appends a range of them.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('repairs a voter although a learner has never started', () => {
    const cluster = startWithThreeWrites(engine, { voters: 3 })
    const [damaged = ''] = cluster.followers()
    cluster.change(leaderOf(cluster), { type: 'addLearner', id: 'n', contact: '' })
    revertAndLeaveStopped(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)

    // Without the third voter, a commit needs the repaired one.
    const third = cluster.followers().find((id) => id !== damaged)
    cluster.kill(present(third, 'the third voter'))
    cluster.putsAt(damaged, 5, 5)
    expect(cluster.read(damaged)).toEqual([1, 2, 3, 4, 5])
  })

  test('repairs a voter in an idle cluster although one of five is dead', () => {
    const cluster = startWithThreeWrites(engine, { voters: 5 })
    const [damaged = '', dead = ''] = cluster.followers()
    cluster.kill(dead)
    revertAndLeaveStopped(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
    expect(cluster.read(damaged)).toEqual([1, 2, 3, 4])
  })

  test('acknowledges every write while it repairs a voter, although another one is dead', () => {
    const cluster = startWithThreeWrites(engine, { voters: 5 })
    const [damaged = '', dead = '', writer = ''] = cluster.followers()
    cluster.kill(dead)
    revertAndLeaveStopped(cluster, damaged)

    cluster.start(damaged)
    const outcomes = []
    // Each write must succeed in less time than an election timeout.
    for (let value = 5; value < 2000 && !isRepaired(cluster, damaged); value++)
      outcomes.push(cluster.put(writer, value, electionTimeout / 2))

    expect(isRepaired(cluster, damaged)).toBe(true)
    expect(outcomes.filter((outcome) => typeof outcome !== 'number')).toEqual([])
  })

  test('repairs two of five voters at once', () => {
    const cluster = startWithThreeWrites(engine, { voters: 5 })
    const damaged = cluster.followers().slice(0, 2)
    revertAndLeaveStopped(cluster, ...damaged)

    for (const id of damaged) cluster.start(id)

    for (const id of damaged) expect(runUntilRepaired(cluster, id), id).toBe(true)
  })

  test('repairs a voter after a dead member was removed', () => {
    const cluster = startWithThreeWrites(engine, { voters: 4 })
    const [damaged = '', removed = ''] = cluster.followers()
    const leader = leaderOf(cluster)
    cluster.kill(removed)
    cluster.change(leader, { type: 'remove', id: removed })
    revertAndLeaveStopped(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
  })
})

test('Raft repairs a voter without an election', () => {
  const cluster = startWithThreeWrites('raft', { voters: 3 })
  const [damaged = ''] = cluster.followers()
  revertAndLeaveStopped(cluster, damaged)
  const { term } = cluster.runningMember(leaderOf(cluster)).status

  cluster.start(damaged)

  expect(runUntilRepaired(cluster, damaged)).toBe(true)
  expect(cluster.runningMember(damaged).status.term).toBe(term)
})
