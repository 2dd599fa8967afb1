import { describe, expect, test } from 'vitest'
import { benOrWorld, type BenOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Goal: a node that has decided does not block the others. Method: p1 decides and stops voting, and p3 crashes. p2, now
// in the next round, has only p1's decision to go on. In a second run, that message is lost and p2 requests it.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn, of which f may fail. `propose(value)` gives a node its input. In
// each round, a node then sends two votes, a `report` and a `proposal`, and waits for n − f of each. The proposal `?`
// stands for no value. A node that decides announces that in a `decided` message. `world.decided` lists the decisions,
// each with its round as `term`. When a node's `repeat` timer fires, the node asks again for the votes that it lacks.

/** Delivers the votes of round 1 from these senders, in this order. */
function deliver(world: BenOrWorld, receiver: string, type: 'report' | 'proposal', ...senders: string[]): void {
  for (const sender of senders)
    world.deliverAll(
      ({ from, to, message }) => to === receiver && from === sender && message.type === type && message.round === 1,
    )
}

test.each([false, true])(
  'the remaining node decides after one has decided and f have crashed (decision lost: %s)',
  (isLost) => {
    const world = benOrWorld(3, { f: 1 })
    for (const id of world.ids) world.ask(id, (benOr) => benOr.propose(id === 'p2' ? 0 : 1))

    // p1 and p3 see only the value 1. p2 sees both values, and moves on to round 2.
    for (const to of ['p1', 'p3']) deliver(world, to, 'report', 'p1', 'p3')
    deliver(world, 'p2', 'report', 'p2', 'p1')
    deliver(world, 'p2', 'proposal', 'p2', 'p1')
    deliver(world, 'p1', 'proposal', 'p1', 'p3')
    expect(world.decided).toMatchObject([{ id: 'p1', term: 1 }])

    world.crash('p3')
    const lost = world.underWay.filter(({ from }) => from === 'p3' || (isLost && from === 'p1'))
    for (const envelope of lost) world.lose(envelope)
    world.deliverAll()
    if (isLost) world.fire('p2', 'repeat')
    world.deliverAll()

    // p2 has adopted the decision of p1, including its round.
    expect(world.decided.at(-1)).toMatchObject({ id: 'p2', term: 1 })
  },
)

test('with Byzantine faults, a decision message counts as a vote only in later rounds', () => {
  const world = benOrWorld(6, { f: 1, faults: 'byzantine' })
  /** Gives p1 this vote from each of the senders. */
  const votes = (type: 'report' | 'proposal', round: number, value: 1 | 0 | '?', ...from: readonly string[]): void => {
    for (const id of from) world.ask('p1', (benOr) => benOr.receive({ type, round, value }, id))
  }
  world.ask('p1', (benOr) => benOr.propose(0))
  world.ask('p1', (benOr) => benOr.receive({ type: 'decided', round: 1, value: 1 }, 'p2'))

  // p1 waits for five reports. In round 1, p2's decision is not one of them.
  votes('report', 1, 0, 'p1', 'p3', 'p4')
  votes('report', 1, 1, 'p5')
  expect(world.node('p1').state).toMatchObject({ round: 1, waitsFor: 'report' })
  votes('report', 1, 1, 'p6')

  // In round 2 it is, so four more reports are enough.
  votes('proposal', 1, '?', 'p1', 'p3', 'p4', 'p5', 'p6')
  votes('report', 2, 1, 'p1', 'p3', 'p4')
  expect(world.node('p1').state).toMatchObject({ round: 2, waitsFor: 'report' })
  votes('report', 2, 1, 'p5')
  expect(world.node('p1').state).toMatchObject({ round: 2, waitsFor: 'proposal' })
})

// Goal: with two Byzantine nodes, a node that decides from announcements keeps voting while others depend on it.
// Method: eleven nodes. The faulty p10 and p11 help only p1 to decide, announce their own decisions only to p2, and
// fall silent. p2, the "early decider", then has the f + 1 announcements that it needs. But the seven nodes p3 to p9
// each wait for nine proposals, so they need one from every honest node, including p2.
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

    world.deliverAll(({ to, message }) => to !== 'p2' && message.type === 'report')
    world.deliverAll(({ to, message }) => ['p1', ...faulty].includes(to) && message.type === 'proposal')
    world.deliverAll(({ to, message }) => to === 'p2' && message.type === 'decided')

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
