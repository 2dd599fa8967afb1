import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { paxosWorld, value } from '../../../../test/fixtures/paxos/paxos-script.ts'

// Goal: a proposer picks the value with the highest reported ballot, not the most common or the first one. Method:
// three of five acceptors report x, x and y in every order, and y has the highest ballot.
const x = { ballot: { round: 1, id: 'a' }, value: value('x') }
const y = { ballot: { round: 2, id: 'b' }, value: value('y') }

test.each([[[x, y, x]], [[y, x, x]], [[x, x, y]]])(
  'a proposer picks the value with the highest ballot (order %#)',
  (reports) => {
    const world = paxosWorld('abcde')
    const acceptors = ['a', 'b', 'd']
    for (const [i, id] of acceptors.entries()) {
      const proposal = present(reports[i], 'each acceptor has a report')
      world.ask(id, (acceptor) => acceptor.receive({ type: 'accept', ...proposal }, id))
    }
    world.underWay.length = 0

    // e's first ballot is below y's, so it is refused.
    world.ask('e', (proposer) => proposer.propose(value('z')))
    for (const packet of world.underWay.slice()) {
      if (acceptors.includes(packet.to)) world.deliver(packet)
      else world.lose(packet)
    }
    world.deliverAll(({ message }) => message.type === 'refused')

    // Its second ballot gets the promises of all three.
    world.fire('e', 'retry')
    for (const packet of world.underWay.slice()) if (acceptors.includes(packet.to)) world.deliver(packet)
    world.deliverAll(({ message }) => message.type === 'promise')

    const proposed = world.underWay.filter(({ message }) => message.type === 'accept')
    expect(proposed).toHaveLength(5)
    for (const { message } of proposed) expect(message).toMatchObject({ value: { origin: 'y' } })
  },
)

test('a proposer proposes its own value if no acceptor has accepted one', () => {
  const world = paxosWorld('abc')

  world.ask('a', (proposer) => proposer.propose(value('x')))
  world.deliverAll(({ message }) => message.type !== 'accept')

  expect(world.underWay[0]?.message).toMatchObject({ type: 'accept', value: { origin: 'x' } })
})
