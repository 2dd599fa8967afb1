import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import {
  addVoter,
  addVoterAndWait,
  haveAllCaughtUp,
  startWithFiveWrites,
  votersAt,
} from '../../fixtures/member/membership-changes.ts'
import type { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A member that was down during membership changes catches up from peers that it does not know as voters yet. Pitfalls
// are listed by number in verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `putsAt(member, from, to)` appends a range of them. A membership change that succeeds
// returns its log `index`. `run(ms, until)` returns whether `until` became true in that time. `startWithFiveWrites`
// starts the members a, b and c, and appends 1 to 5.

/** Adds and starts a member, and waits until it knows that it is a voter. The other members need not catch up. */
function addVoterWhileOneIsDown(cluster: TallyCluster, id: NodeId): void {
  const leader = cluster.leader() ?? 'a'
  expect(cluster.change(leader, addVoter(id))).toHaveProperty('index')
  cluster.add(id)
  cluster.start(id)
  expect(cluster.run(10_000, () => votersAt(cluster, id).includes(id))).toBe(true)
}

describe('pitfall E10: the set of peers', () => {
  it('follows the membership, and a lagging member responds to peers that it does not know yet', () => {
    const cluster = startWithFiveWrites()
    addVoterAndWait(cluster, 'd')

    // While d is down, all other members are replaced.
    cluster.kill('d')
    cluster.putsAt('a', 6, 20)
    const replacements = [
      { old: 'a', fresh: 'e' },
      { old: 'b', fresh: 'f' },
      { old: 'c', fresh: 'g' },
    ]
    for (const { old, fresh } of replacements) {
      addVoterWhileOneIsDown(cluster, fresh)
      expect(cluster.change(fresh, { type: 'remove', id: old })).toHaveProperty('index')
      cluster.run(5_000, () => cluster.node(old).halted !== undefined)
      expect(cluster.node(old).halted).toMatchObject({ code: 'removed' })
    }
    expect(cluster.put('e', 1000)).toBeTypeOf('number')

    // d still believes that its peers are a, b and c. It can catch up only if it responds to e, f and g.
    cluster.start('d')
    expect(cluster.run(10_000, () => cluster.runningMember('d').applied >= cluster.runningMember('e').applied)).toBe(
      true,
    )
    expect(votersAt(cluster, 'd')).toEqual(['d', 'e', 'f', 'g'])
    expect(cluster.read('d')).toContain(1000)
  })

  it('includes a leader that this member last knew as a learner without a disk ID', () => {
    const cluster = startWithFiveWrites()
    const [away = 'b'] = cluster.followers()

    // A new voter begins as a learner. Once it runs, it publishes its disk's random ID in the membership. The member
    // `away` goes down before that, so it knows d only as a learner without a disk ID.
    cluster.change('a', addVoter('d'))
    cluster.run(100)
    cluster.kill(away)

    cluster.add('d')
    cluster.start('d')
    const leader = cluster.leader() ?? 'a'
    expect(cluster.run(10_000, () => votersAt(cluster, leader).includes('d'))).toBe(true)

    cluster.runningMember(leader).transfer('d')
    expect(cluster.run(5_000, () => cluster.runningMember('d').status.leading)).toBe(true)

    // The returning member must accept d as its leader all the same.
    cluster.start(away)
    expect(
      cluster.run(5_000, () => cluster.runningMember(away).status.leader === 'd' && haveAllCaughtUp(cluster)),
    ).toBe(true)
  })
})
