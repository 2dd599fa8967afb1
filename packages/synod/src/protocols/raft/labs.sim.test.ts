import { describe, expect, test } from 'vitest'
import { choose, present, seeded, type NodeId } from '../../core/index.ts'
import { World, type WorldOptions } from '../../../test/fixtures/raft/world.ts'
import type { Message } from './messages.ts'

// Goal: Raft passes the scenarios of the MIT 6.5840 labs (3A to 3D) and of hashicorp/raft's fuzzy tests. Each title
// begins with the original test's name. Method: simulated clusters, whose invariants are checked after every event.
// This file has the random scenarios and those that count messages. The others are scripts in testdata/lab-*.txt.
//
// `world.propose(leader, sequence)` proposes a command. A member's machine lists the decided commands by proposer and
// sequence number, such as "a17". `world.partition(group)` isolates every member outside the group, and `world.run`
// takes milliseconds. `choose(dice, n)` draws an integer below n.

const three = ['a', 'b', 'c']
const five = ['a', 'b', 'c', 'd', 'e']
const seven = ['a', 'b', 'c', 'd', 'e', 'f', 'g']
/** Of a thousand messages, 100 are lost and 50 duplicated. Each is delayed by 1 to 27 ms. */
const unreliable = { lost: 100, duplicated: 50, delay: [1, 27] } as const

function startedCluster(options: Partial<WorldOptions> & Pick<WorldOptions, 'members'>): World {
  const world = new World(options)
  world.startAll()
  world.run(3000)
  return world
}

/** Proposes a command to each new leader until all members of `among` have decided it. */
function agree(world: World, sequence: number, among: readonly NodeId[]): void {
  const hasSequence = (command: string): boolean => command.slice(1) === `${sequence}`
  const isEverywhere = (): boolean => among.every((id) => world.member(id).machine.commands.some(hasSequence))

  let lastProposedTo = ''
  for (let tries = 0; tries < 300 && !isEverywhere(); tries++) {
    const leader = world.leader()
    if (leader !== undefined) {
      const leaderAndTerm = `${leader} ${world.state(leader).currentTerm}`
      if (leaderAndTerm !== lastProposedTo && world.propose(leader, sequence)) lastProposedTo = leaderAndTerm
    }
    world.run(50)
  }

  expect(isEverywhere(), `${sequence} is decided by ${among.join(' ')}`).toBe(true)
}

/** Ends all faults, checks that every member has applied the same commands, and returns those. */
function expectConvergence(world: World): string[] {
  world.heal()
  world.startAll()
  const unusedSequence = 9999
  agree(world, unusedSequence, [...world.members.keys()])
  world.run(1000)

  const [first, ...others] = [...world.members.values()].map(({ machine }) => machine.commands)
  for (const commands of others) expect(commands).toEqual(first)
  return first ?? []
}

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
  const bytesOf = ({ entries }: Extract<Message, { type: 'appendEntries' }>): number =>
    entries.reduce((sum, { command }) => sum + (command?.bytes.length ?? 0), 0)

  test('RPCBytes: each command goes to each peer once', () => {
    const world = startedCluster({ members: three })
    const leader = present(world.leader(), 'there is a leader')

    const commandBytes = 5000
    for (let i = 1; i <= 10; i++) {
      world.propose(leader, i, commandBytes)
      world.run(100)
    }

    const sent = world.sent('appendEntries').reduce((sum, message) => sum + bytesOf(message), 0)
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
    world.partition([first, others[0] ?? ''])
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

describe('3C', () => {
  test('UnreliableAgree: commands are decided over links that lose, repeat and reorder', () => {
    const world = startedCluster({ members: five, ...unreliable })

    for (let i = 1; i <= 50; i++) {
      // Each round also proposes four commands that it does not wait for. Their numbers are above those of the rounds.
      const leader = world.leader()
      for (let more = 1; more <= 4; more++) if (leader !== undefined) world.propose(leader, 1000 + i * 4 + more)
      agree(world, i, five)
    }

    expect(expectConvergence(world).length).toBeGreaterThan(50)
  })

  test.each([
    ['Figure8', {}],
    ['Figure8Unreliable', { ...unreliable, delay: [1, 250] as const }],
  ])('%s: leaders crash right after they accept commands', (_, links) => {
    const world = startedCluster({ members: five, ...links })
    const dice = seeded(8)

    for (let i = 1; i <= 200; i++) {
      const leader = world.leader()
      if (leader !== undefined) world.propose(leader, i)
      // Usually only a few milliseconds pass, so the command may not be replicated yet.
      world.run(choose(dice, 10) === 0 ? choose(dice, 500) : choose(dice, 13))

      if (leader !== undefined && choose(dice, 2) === 0) {
        const unsyncedRecordsKept = choose(dice, 2)
        world.crash(leader, unsyncedRecordsKept)
      }

      // Keep a majority running.
      const up = five.filter((id) => world.member(id).up)
      if (up.length < 3) world.start(five.find((id) => !up.includes(id)) ?? '')
    }

    expectConvergence(world)
  })

  test.each([
    ['ReliableChurn', {}],
    ['UnreliableChurn', unreliable],
  ])('%s: whatever a client saw decided is in the log at the end', (_, links) => {
    const world = startedCluster({ members: five, ...links })
    const dice = seeded(17)
    const seen = new Set<string>()

    for (let i = 1; i <= 150; i++) {
      const leader = world.leader()
      if (leader !== undefined) world.propose(leader, i)
      world.run(30 + choose(dice, 100))
      for (const { up, machine } of world.members.values())
        if (up) for (const command of machine.commands) seen.add(command)
      const victim = five[choose(dice, 5)] ?? 'a'
      if (choose(dice, 5) === 0 && world.member(victim).up) world.crash(victim)
      else if (choose(dice, 2) === 0 && !world.member(victim).up) world.start(victim)
    }

    const final = expectConvergence(world)
    expect(final).toEqual(expect.arrayContaining([...seen]))
    expect(new Set(final).size).toBe(final.length)
    expect(seen.size).toBeGreaterThan(30)
  })
})

describe('3D', () => {
  test.each([
    ['SnapshotInstallUnreliable: cut off', unreliable, false],
    ['SnapshotInstallUnCrash: down', unreliable, true],
  ])('%s while the others compact, repeatedly and over unreliable links', (_, links, crash) => {
    const world = startedCluster({ members: three, ...links })
    const dice = seeded(5)
    let sequence = 0

    for (let times = 0; times < 15; times++) {
      const victim = three[choose(dice, 3)] ?? 'a'
      if (crash) world.crash(victim)
      else world.partition(three.filter((id) => id !== victim))
      const others = three.filter((id) => id !== victim)
      for (let i = 0; i < 5; i++) agree(world, ++sequence, others)

      for (const id of others) {
        const { machine, state } = world.member(id)
        if (machine.applied > state.compacted.index) world.compact(id)
      }

      if (crash) world.start(victim)
      else world.heal()
      agree(world, ++sequence, three)
    }

    // Each of the 15 rounds has decided six commands.
    expect(expectConvergence(world).length).toBeGreaterThanOrEqual(90)
    expect(world.happenings.some(({ type }) => type === 'installed')).toBe(true)
  })
})

describe("hashicorp/raft's fuzzy", () => {
  test('LeaderPartitions: each leader is cut off, again and again', () => {
    const world = startedCluster({ members: five })

    for (let i = 1; i <= 20; i++) {
      const leader = world.leader() ?? 'a'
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
      world.slow = ({ from, message }) => (message.type === type && (from === 'a' || from === 'b') ? 1500 : 0)

      world.startAll()
      world.run(30_000)

      agree(world, 1, five)
      expectConvergence(world)
    },
  )

  test('AddMembership, RemoveLeader and RemovePartitionedNode: from three to five and back', () => {
    const world = startedCluster({ members: three })

    for (const id of ['d', 'e']) {
      world.add(id)
      world.start(id)
      const unusedSequence = world.members.size
      agree(world, unusedSequence, three)
      expect(
        world.change(present(world.leader(), 'there is a leader'), { type: 'addVoter', id, contact: '' }),
      ).toHaveProperty('index')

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
