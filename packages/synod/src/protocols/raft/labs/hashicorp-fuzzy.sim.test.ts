import { describe, expect, test } from 'vitest'
import { agree, expectConvergence, five, startedCluster, three } from '../../../../test/fixtures/raft/lab-cluster.ts'
import { present } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Raft passes the scenarios of hashicorp/raft's fuzzy tests, whose names begin the titles.
//
// `agree(world, n, members)` proposes the command n until those members have decided it. `expectConvergence` ends all
// faults, and checks that all members have the same commands. `world.partition(group)` isolates every member outside
// the group, and `world.run` takes milliseconds.

describe("hashicorp/raft's fuzzy", () => {
  test('LeaderPartitions: each leader is cut off, again and again', () => {
    const world = startedCluster({ members: five })

    for (let i = 1; i <= 20; i++) {
      const leader = world.leader() ?? 'a'
      // The leader is cut off before it can commit this command. The others then decide one with a different number.
      world.propose(leader, i)
      const others = five.filter((id) => id !== leader)
      world.partition(others)
      world.run(4000)
      agree(world, 100 + i, others)
      world.heal()
    }

    expectConvergence(world)
  })

  test.each(['requestVote', 'vote'] as const)(
    'SlowSendVote and SlowRecvVote: every "%s" of two members is late',
    (type) => {
      const world = new World({ members: five, seed: 4 })
      // `slow` returns a message's extra delay. This one is longer than the minimum election timeout.
      world.slow = ({ from, message }) => (message.type === type && (from === 'a' || from === 'b') ? 1500 : 0)

      world.startAll()
      world.run(30_000)

      agree(world, 1, five)
      expectConvergence(world)
    },
  )

  test('AddMembership, RemoveLeader and RemovePartitionedNode: from three to five and back', () => {
    const world = startedCluster({ members: three })

    // Add two voters.
    for (const id of ['d', 'e']) {
      world.add(id)
      world.start(id)
      // Decide a command first, so that there is a settled leader. The number of members is a new number each time.
      const newCommand = world.members.size
      agree(world, newCommand, three)
      const leader = present(world.leader(), 'there is a leader')
      // An accepted change returns the index of its entry.
      expect(world.change(leader, { type: 'addVoter', id, contact: '' })).toHaveProperty('index')

      world.run(1000)
    }
    expect(world.raft('a').status.committedMembership.voters).toEqual(five)

    // Remove the leader.
    const first = present(world.leader(), 'there is a leader')
    expect(world.change(first, { type: 'remove', id: first })).toHaveProperty('index')

    world.run(3000)
    const second = present(world.leader(), 'there is a leader')
    expect(second).not.toBe(first)

    // Remove a member that is cut off.
    const isolated = five.find((id) => id !== first && id !== second) ?? ''
    world.partition(five.filter((id) => id !== first && id !== isolated))
    world.run(3000)
    const third = present(world.leader(), 'there is a leader')
    expect(world.change(third, { type: 'remove', id: isolated })).toHaveProperty('index')

    world.run(3000)
    const left = five.filter((id) => id !== first && id !== isolated)
    expect(world.raft(third).status.committedMembership.voters).toEqual(left)

    // The removed members can reach the others again, but must not disrupt the leader.
    world.heal()
    world.run(20_000)
    expect(world.leader()).toBe(third)

    agree(world, 50, left)
  })

  test('AddRemoveNodesNotLeader: only a leader changes the membership', () => {
    const world = startedCluster({ members: three })
    const follower = three.find((id) => id !== world.leader()) ?? ''

    for (const type of ['addVoter', 'addLearner'] as const) {
      expect(world.change(follower, { type, id: 'd', contact: '' })).toMatchObject({ code: 'not-leader' })
    }
    expect(world.change(follower, { type: 'remove', id: 'a' })).toMatchObject({ code: 'not-leader' })
  })
})
