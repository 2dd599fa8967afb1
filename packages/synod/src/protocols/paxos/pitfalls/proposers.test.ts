import { describe, expect, test } from 'vitest'
import { paxosWorld, value } from '../../../../test/fixtures/paxos/paxos-script.ts'

// `paxosWorld('abc')` has one node for each letter. `ask(id, action)` calls a method of that node, `underWay` holds the
// messages that were sent, and `deliverAll(filter)` delivers those that pass the filter. With 'by hand', a node's disk
// waits for `sync(id)`.

// Goal: a proposer picks the value with the highest reported ballot, not the most common or the first one. Method:
// three of five acceptors report x, x and y in every order, and y has the highest ballot.
describe('pitfall C2: the highest ballot wins, not the majority', () => {
  const x = { ballot: { round: 1, id: 'a' }, value: value('x') }
  const y = { ballot: { round: 2, id: 'b' }, value: value('y') }

  // What each acceptor has accepted. Any three nodes other than the proposer e would do.
  test.each([
    { a: x, b: y, d: x },
    { a: y, b: x, d: x },
    { a: x, b: x, d: y },
  ])('a proposer picks the value with the highest ballot (order %#)', (acceptedBy) => {
    const world = paxosWorld('abcde')
    const acceptors = Object.keys(acceptedBy)
    for (const [id, proposal] of Object.entries(acceptedBy))
      world.ask(id, (acceptor) => acceptor.receive({ type: 'accept', ...proposal }, id))
    world.underWay.length = 0 // Loses the acceptances, so that no node learns a value.

    /** e's prepares reach only those three acceptors. The others are lost. */
    const deliverPrepares = (): void => {
      for (const packet of world.underWay.slice()) {
        if (acceptors.includes(packet.to)) world.deliver(packet)
        else world.lose(packet)
      }
    }

    // e's first ballot is below y's, so it is refused.
    world.ask('e', (proposer) => proposer.propose(value('z')))
    deliverPrepares()
    world.deliverAll(({ message }) => message.type === 'refused')

    // Its second ballot gets the promises of all three.
    world.fire('e', 'retry')
    deliverPrepares()
    world.deliverAll(({ message }) => message.type === 'promise')

    // e asks all five nodes to accept y, although it wanted z, and although two acceptors have reported x.
    const proposed = world.underWay.filter(({ message }) => message.type === 'accept')
    expect(proposed).toHaveLength(5)
    for (const { message } of proposed) expect(message).toMatchObject({ value: value('y') })
  })

  test('a proposer proposes its own value if no acceptor has accepted one', () => {
    const world = paxosWorld('abc')

    world.ask('a', (proposer) => proposer.propose(value('x')))
    world.deliverAll(({ message }) => message.type !== 'accept')

    expect(world.underWay[0]?.message).toMatchObject({ type: 'accept', value: value('x') })
  })
})

// Goal: no ballot is used twice, even after a restart. Method: a proposer loses power after starting each ballot,
// before its own acceptor receives the prepare.
describe('pitfall C4: ballots survive restarts', () => {
  test('a restarted proposer does not reuse a round that others may have seen', () => {
    const world = paxosWorld('abc')

    const rounds: number[] = []
    for (const text of ['x', 'y', 'z']) {
      world.ask('a', (proposer) => proposer.propose(value(text)))
      for (const { message } of world.underWay.splice(0))
        if (message.type === 'prepare') rounds.push(message.ballot.round)
      world.crash('a')
      world.start('a')
    }

    // Each ballot sends three prepares.
    expect(rounds).toEqual([1, 1, 1, 2, 2, 2, 3, 3, 3])
  })

  test('the round is durable before any prepare is sent', () => {
    const world = paxosWorld('abc', {}, 'by hand')

    world.ask('a', (proposer) => proposer.propose(value('x')))
    expect(world.underWay).toEqual([])

    world.sync('a')
    expect(world.underWay).toHaveLength(3)
  })

  test('two proposers never have the same ballot', () => {
    const world = paxosWorld('abc')

    for (const id of ['a', 'b', 'c']) world.ask(id, (proposer) => proposer.propose(value(id)))

    // Only prepares are in flight, and they differ only in their ballots.
    const prepares = world.underWay.map(({ message }) => message)
    for (const { type } of prepares) expect(type).toBe('prepare')
    const distinct = new Set(prepares.map((prepare) => JSON.stringify(prepare)))
    expect(distinct.size).toBe(3)
  })
})
