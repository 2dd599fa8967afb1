import { describe, expect, test } from 'vitest'
import { benOrWorld, type BenOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Goal: with two Byzantine nodes, a node that decides from announcements keeps voting while others depend on it.
//
// `benOrWorld(11, options)` creates the nodes p1 to p11, of which f = 2 may be faulty. In each round, a node sends two
// votes, a `report` and a `proposal`, and waits for 11 - f = 9 of each. A node that decides announces that in a
// `decided` message, and f + 1 = 3 announcements make another node decide too. A node's `repeat` timer runs for as long
// as it votes. `world.ask(id, action)` calls a method of that node.
//
// Method: the faulty p10 and p11 help only p1 to decide, announce their own decisions only to p2, and fall silent. So
// p2, the "early decider", decides. But the seven nodes p3 to p9 need a proposal from every honest node, including p2.

describe('with two Byzantine nodes', () => {
  const faulty = ['p10', 'p11']

  /**
   * Returns a world in which p1 and p2 are the only honest nodes that have decided, and p2 has sent no `proposal` vote.
   * `hasInput` is whether p2 was given an input.
   */
  function deserted({ hasInput }: { hasInput: boolean }): BenOrWorld {
    const world = benOrWorld(11, { f: 2, faults: 'byzantine' })
    const proposers = world.ids.filter((id) => hasInput || id !== 'p2')
    for (const id of proposers) world.ask(id, (benOr) => benOr.propose(1))

    // p2 gets no reports, so it is the only node that sends no proposal.
    world.deliverAll(({ to, message }) => to !== 'p2' && message.type === 'report')
    // p1, p10 and p11 get the proposals, and decide. Their three announcements make p2 decide.
    world.deliverAll(({ to, message }) => ['p1', ...faulty].includes(to) && message.type === 'proposal')
    world.deliverAll(({ to, message }) => to === 'p2' && message.type === 'decided')

    // The faulty nodes fall silent. Without p2's proposal, the others can get only eight: those of p1, and of p3 to p9.
    for (const id of faulty) world.crash(id)
    for (const envelope of world.underWay.filter(({ from }) => faulty.includes(from))) world.lose(envelope)
    return world
  }

  function undecided(world: BenOrWorld): string[] {
    return world.ids.filter((id) => !world.decided.some((decision) => decision.id === id))
  }

  test.each([true, false])('all honest nodes decide (the early decider has an input: %s)', (hasInput) => {
    const world = deserted({ hasInput })
    expect(undecided(world)).toHaveLength(7)

    world.deliverAll()

    expect(undecided(world)).toEqual([])
    expect(world.timers('p2')).toEqual([])
  })

  test('the early decider keeps voting after a restart', () => {
    const world = deserted({ hasInput: true })

    world.crash('p2')
    world.start('p2')
    world.deliverAll()

    expect(undecided(world)).toEqual([])
  })

  test('a node votes until 2f + 1 have decided, and counts itself only once', () => {
    const world = benOrWorld(11, { f: 2, faults: 'byzantine' })
    // The round is far ahead, so p1 has not voted in it.
    const announce = (from: string): void =>
      world.ask('p1', (benOr) => benOr.receive({ type: 'decided', round: 1000, value: 1 }, from))

    // Three announcements make p1 the fourth node to decide. It then asks all nodes for their votes, including itself.
    for (const id of ['p2', 'p3', 'p4']) announce(id)
    world.fire('p1', 'repeat')
    world.deliverAll(({ from, to }) => from === 'p1' && to === 'p1')
    expect(world.decided).toHaveLength(1)
    // The running timer shows that p1 still votes, so it has not counted itself as the fifth.
    expect(world.timers('p1')).toEqual(['repeat'])

    announce('p5')
    expect(world.timers('p1')).toEqual([])
  })
})
