import { describe, expect, test } from 'vitest'
import { agree, expectConvergence, five, startedCluster, three } from '../../../../test/fixtures/raft/lab-cluster.ts'
import { choose, present, seeded } from '../../../core/index.ts'
import type { Message } from '../messages.ts'

// Raft passes the scenarios of the MIT 6.5840 labs 3A and 3B, whose names begin the titles. These are the random
// scenarios and those that count messages. The others are scripts in testdata/lab-*.txt.
//
// `world.propose(leader, 17)` proposes a command, which a member's machine lists as "a17" if a leads.
// `agree(world, 17, members)` proposes it until those members have decided it. `world.partition(group)` isolates every
// member outside the group, and `world.run` takes milliseconds.

const seven = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

describe('3A', () => {
  test('ManyElections: seven members, three at random cut off, ten times', () => {
    const world = startedCluster({ members: seven, seed: 3 })
    const dice = seeded(3)

    for (let times = 0; times < 10; times++) {
      const left = [...seven]
      for (let cut = 0; cut < 3; cut++) left.splice(choose(dice, left.length), 1)
      world.partition(left)
      world.run(5000)

      const leading = left.filter((id) => world.state(id).role === 'leader')
      expect(leading).toHaveLength(1)

      world.heal()
      world.run(2000)
    }

    expectConvergence(world)
  })
})

describe('3B', () => {
  const commandBytesIn = ({ entries }: Extract<Message, { type: 'appendEntries' }>): number =>
    entries.reduce((sum, { command }) => sum + (command?.bytes.length ?? 0), 0)

  test('RPCBytes: each command goes to each peer once', () => {
    const world = startedCluster({ members: three })
    const leader = present(world.leader(), 'there is a leader')

    const commandBytes = 5000
    for (let i = 1; i <= 10; i++) {
      world.propose(leader, i, commandBytes)
      world.run(100)
    }

    const sent = world.sent('appendEntries').reduce((sum, message) => sum + commandBytesIn(message), 0)
    const peers = 2
    expect(sent).toBe(10 * commandBytes * peers)
  })

  test('Count: few messages for an election, for commands, and for a second without any', () => {
    const world = startedCluster({ members: three })
    const count = (): number => world.happenings.filter(({ type }) => type === 'sent').length

    // A pre-vote and a vote each take two requests and two responses. The limit is twice that, which allows for one
    // candidate that loses its pre-vote.
    const electionMessages = world.sent('requestVote').length + world.sent('vote').length
    expect(electionMessages).toBeLessThanOrEqual(16)

    const idle = count()
    const leader = present(world.leader(), 'there is a leader')
    world.run(1000)
    // A heartbeat goes out every 100 ms, so at most 11 times. Each takes a request and a response for two peers.
    expect(count() - idle).toBeLessThanOrEqual(44)

    const before = count()
    for (let i = 1; i <= 10; i++) world.propose(leader, i)
    world.deliver()
    // At most three exchanges, each of a request and a response, with two peers, for ten commands.
    expect(count() - before).toBeLessThanOrEqual(3 * 2 * 2 * 10)
  })

  test('ConcurrentStarts: commands that are proposed at once are all decided, once each', () => {
    const world = startedCluster({ members: three })
    const leader = present(world.leader(), 'there is a leader')

    for (let i = 1; i <= 5; i++) world.propose(leader, i)
    world.run(500)

    expect(world.member(leader).machine.commands).toEqual([1, 2, 3, 4, 5].map((i) => `${leader}${i}`))
  })

  test('Backup: tails of fifty commands that were never decided are gone after a few rounds', () => {
    const world = startedCluster({ members: five })
    const first = present(world.leader(), 'there is a leader')
    const others = five.filter((id) => id !== first)

    // The first leader appends fifty commands that reach only one follower.
    world.partition([first, ...others.slice(0, 1)])
    for (let i = 1; i <= 50; i++) world.propose(first, i)
    world.run(500)

    // The other three decide fifty different ones.
    world.partition(others.slice(1))
    world.run(5000)
    for (let i = 100; i < 150; i++) agree(world, i, others.slice(1))

    world.heal()
    const before = world.sent('appended').length
    world.run(3000)

    // A leader that went back by one entry for each rejection would need fifty of them.
    const rejections = world
      .sent('appended')
      .slice(before)
      .filter(({ rejection }) => rejection !== undefined)
    expect(rejections.length).toBeLessThanOrEqual(8)
    expect(expectConvergence(world)).not.toContain(`${first}1`)
  })
})
