import { describe, expect, test } from 'vitest'
import { agree, expectConvergence, five, startedCluster, three } from '../../../../test/fixtures/raft/lab-cluster.ts'
import { choose, present, seeded } from '../../../core/index.ts'

// Raft passes the random scenarios of the MIT 6.5840 labs 3C and 3D, whose names begin the titles. `unreliable` links
// lose, duplicate and delay messages.
//
// `agree(world, n, members)` proposes the command n until those members have decided it. `expectConvergence` ends all
// faults, and returns the commands that all members then have. `world.run` takes milliseconds.

/** Of a thousand messages, 100 are lost and 50 duplicated. Each is delayed by 1 to 27 ms. */
const unreliable = { lost: 100, duplicated: 50, delay: [1, 27] } as const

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
    { name: 'Figure8', links: {} },
    { name: 'Figure8Unreliable', links: { ...unreliable, delay: [1, 250] as const } },
  ])('$name: leaders crash right after they accept commands', ({ links }) => {
    const world = startedCluster({ members: five, ...links })
    const dice = seeded(8)

    for (let i = 1; i <= 200; i++) {
      const leader = world.leader()
      if (leader !== undefined) world.propose(leader, i)
      // Usually only a few milliseconds pass, so the command may not be replicated yet.
      const isLongPause = choose(dice, 10) === 0
      world.run(choose(dice, isLongPause ? 500 : 13))

      if (leader !== undefined && choose(dice, 2) === 0) {
        const unsyncedRecordsKept = choose(dice, 2)
        world.crash(leader, unsyncedRecordsKept)
      }

      // Keep a majority running.
      const up = five.filter((id) => world.member(id).up)
      const firstDown = five.find((id) => !up.includes(id))
      if (up.length < 3) world.start(present(firstDown, 'a member is down'))
    }

    expectConvergence(world)
  })

  test.each([
    { name: 'ReliableChurn', links: {} },
    { name: 'UnreliableChurn', links: unreliable },
  ])('$name: whatever a client saw decided is in the log at the end', ({ links }) => {
    const world = startedCluster({ members: five, ...links })
    const dice = seeded(17)
    const seen = new Set<string>()

    for (let i = 1; i <= 150; i++) {
      const leader = world.leader()
      if (leader !== undefined) world.propose(leader, i)
      world.run(30 + choose(dice, 100))

      // A client may see whatever a running member has applied.
      for (const { up, machine } of world.members.values()) {
        if (up) for (const command of machine.commands) seen.add(command)
      }

      // A random member may crash, or restart if it is down.
      const victim = present(five[choose(dice, five.length)], 'a member')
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
    { name: 'SnapshotInstallUnreliable', absence: 'cut off' },
    { name: 'SnapshotInstallUnCrash', absence: 'down' },
  ])('$name: a member is $absence while the others compact, repeatedly and over unreliable links', ({ absence }) => {
    const world = startedCluster({ members: three, ...unreliable })
    const dice = seeded(5)
    let sequence = 0

    for (let times = 0; times < 15; times++) {
      const victim = present(three[choose(dice, three.length)], 'a member')
      const others = three.filter((id) => id !== victim)
      if (absence === 'down') world.crash(victim)
      else world.partition(others)
      for (let i = 0; i < 5; i++) agree(world, ++sequence, others)

      for (const id of others) {
        const { machine, state } = world.member(id)
        if (machine.applied > state.compacted.index) world.compact(id)
      }

      if (absence === 'down') world.start(victim)
      else world.heal()
      agree(world, ++sequence, three)
    }

    // Each of the 15 rounds has decided six commands.
    expect(expectConvergence(world).length).toBeGreaterThanOrEqual(90)
    expect(world.happenings.some(({ type }) => type === 'installed')).toBe(true)
  })
})
