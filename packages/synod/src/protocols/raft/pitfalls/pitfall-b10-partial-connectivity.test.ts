import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: with Pre-Vote and CheckQuorum, Raft decides commands under partial connectivity if some up-to-date member
// reaches a quorum. Method: the three scenarios of the OmniPaxos paper (EuroSys 2023), each for a minute of virtual
// time.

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
