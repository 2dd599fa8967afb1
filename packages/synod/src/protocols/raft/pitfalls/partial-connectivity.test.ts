import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present } from '../../../core/index.ts'

// Networks in which only some links fail. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster with an election timeout of 1000 ms. `run(ms)` lets time pass, and `cut.add('a>b')`
// drops the messages from a to b. `propose('a', 1)` proposes the command `a1` at a, and returns whether a accepted it.

// Goal: a leader that sends but does not receive steps down, and a follower that does not receive does not disturb the
// others (Cloudflare 2020-11-02). Method: links are cut in one direction for a minute; the cluster must decide
// commands, with few leaders.
describe('pitfall B9: one-way links', () => {
  test('a leader that receives no messages is replaced', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    world.cut.add('b>a').add('c>a')
    world.run(60_000)

    const leader = present(world.leader(), 'there is a leader')
    expect(['b', 'c']).toContain(leader)
    expect(world.propose(leader, 1)).toBe(true)

    world.run(1000)
    expect(world.member(leader).machine.commands).toEqual([`${leader}1`])
    expect(world.state('a').role).not.toBe('leader')
  })

  test('a follower that does not hear its leader does not depose it', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    world.cut.add('a>c')
    world.run(60_000)

    expect(world.leader()).toBe('a')
    expect(world.state('a').currentTerm).toBe(1)
  })
})

// Goal: with Pre-Vote and CheckQuorum, Raft decides commands under partial connectivity if some up-to-date member
// reaches a quorum. Method: the three scenarios of the OmniPaxos paper (EuroSys 2023), each for a minute of virtual
// time.
describe('pitfall B10: partial connectivity', () => {
  /** Cuts all links except these. `'ab'` is the link between a and b, in both directions. */
  function keepOnlyLinks(world: World, links: readonly string[]): void {
    for (const from of world.members.keys()) {
      for (const to of world.members.keys()) {
        const linked = links.includes(`${from}${to}`) || links.includes(`${to}${from}`)
        if (from !== to && !linked) world.cut.add(`${from}>${to}`)
      }
    }
  }

  function highestApplied(world: World): number {
    return Math.max(...[...world.members.values()].map(({ machine }) => machine.applied))
  }

  /** Proposes commands for ten seconds, and returns whether some were decided. */
  function makesProgress(world: World): boolean {
    const before = highestApplied(world)
    for (let i = 1; i <= 50; i++) {
      const leader = world.leader()
      if (leader !== undefined) world.propose(leader, i)
      world.run(200)
    }
    // One more entry could be just a new leader's no-op.
    return highestApplied(world) > before + 1
  }

  describe('commands are decided when', () => {
    test('all members, including the leader, reach only one follower', () => {
      const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
      world.elect('e')

      keepOnlyLinks(world, ['ae', 'ab', 'ac', 'ad'])
      world.run(60_000)

      expect(makesProgress(world)).toBe(true)
      expect(world.state('a').role).toBe('leader')
    })

    test('three members form a chain, and the leader is at one end', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('c')

      keepOnlyLinks(world, ['ab', 'bc'])
      world.run(60_000)

      expect(makesProgress(world)).toBe(true)
    })
  })

  test('if the only member that reaches a quorum has an old log, Raft waits until the network heals', () => {
    const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
    world.elect('e')
    world.partition(['e', 'b', 'c', 'd'], ['a'])
    world.propose('e', 1)
    world.deliver()

    world.cut.clear()
    keepOnlyLinks(world, ['ab', 'ac', 'ad'])
    world.run(60_000)
    expect(world.state('a').role).not.toBe('leader')

    world.heal()
    world.run(10_000)
    expect(makesProgress(world)).toBe(true)
  })
})
