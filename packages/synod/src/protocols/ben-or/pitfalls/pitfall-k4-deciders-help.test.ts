import { expect, test } from 'vitest'
import { benOrWorld, type BenOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Goal: a node that has decided does not block the others, although it stops voting. It announces its decision in a
// `decided` message, which takes the place of its later votes.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn, of which f may fail. `propose(value)` gives a node its input. In
// each round, a node then sends two votes, a `report` and a `proposal`, and waits for n − f of each. The proposal `?`
// stands for no value.

/** Delivers the votes of round 1 from these senders, in this order. */
function deliver(world: BenOrWorld, receiver: string, type: 'report' | 'proposal', ...senders: string[]): void {
  for (const sender of senders)
    world.deliverAll(
      ({ from, to, message }) => to === receiver && from === sender && message.type === type && message.round === 1,
    )
}

test.each([{ isLost: false }, { isLost: true }])(
  'the remaining node decides after one has decided and f have crashed (decision lost: $isLost)',
  ({ isLost }) => {
    const world = benOrWorld(3, { f: 1 })
    for (const id of world.ids) world.ask(id, (benOr) => benOr.propose(id === 'p2' ? 0 : 1))

    // p1 and p3 see only the value 1. p2 sees both values, and moves on to round 2.
    for (const to of ['p1', 'p3']) deliver(world, to, 'report', 'p1', 'p3')
    deliver(world, 'p2', 'report', 'p2', 'p1')
    deliver(world, 'p2', 'proposal', 'p2', 'p1')
    deliver(world, 'p1', 'proposal', 'p1', 'p3')
    expect(world.decided).toMatchObject([{ id: 'p1', term: 1 }])

    // p3 crashes, so p2 cannot complete round 2, and has only p1's `decided` message to go on. If that is lost too,
    // p2's `repeat` timer makes it ask for the votes that it lacks.
    world.crash('p3')
    const lost = world.underWay.filter(({ from }) => from === 'p3' || (isLost && from === 'p1'))
    for (const envelope of lost) world.lose(envelope)
    world.deliverAll()
    if (isLost) world.fire('p2', 'repeat')
    world.deliverAll()

    // p2 has adopted the decision of p1, including its round, which `term` holds.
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
