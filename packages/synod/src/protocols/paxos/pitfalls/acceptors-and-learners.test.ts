import { describe, expect, test } from 'vitest'
import { paxosWorld, value, type PaxosWorld } from '../../../../test/fixtures/paxos/paxos-script.ts'

// `paxosWorld('abc')` has one node for each letter. `ask(id, action)` calls a method of that node, and `underWay` holds
// the messages that were sent and not delivered. With 'by hand', a node's disk waits for `sync(id)`.

// Goal: an acceptor rechecks its promise in phase 2, and its promises and acceptances are durable before it responds.
// Method: competing proposals, and manually synced disks.
describe('pitfall C1: a promise is checked and durable', () => {
  const prepare = (round: number, id: string) => ({ type: 'prepare', ballot: { round, id } }) as const
  const accept = (round: number, id: string, text: string) =>
    ({ type: 'accept', ballot: { round, id }, value: value(text) }) as const

  function sentTo(world: PaxosWorld, to: string): string[] {
    return world.underWay.filter((packet) => packet.to === to).map(({ message }) => message.type)
  }

  test('a proposal below the promise is refused', () => {
    const world = paxosWorld('abc')
    world.ask('c', (acceptor) => acceptor.receive(prepare(1, 'a'), 'a'))
    world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))

    world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))

    expect(sentTo(world, 'a')).toEqual(['promise', 'refused'])
    expect(world.node('c').state.accepted).toBe(undefined)
  })

  test('a promise is sent only once it is durable, and survives a power failure', () => {
    const world = paxosWorld('abc', {}, 'by hand')

    world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))
    expect(sentTo(world, 'b')).toEqual([])

    world.sync('c')
    expect(sentTo(world, 'b')).toEqual(['promise'])

    world.crash('c')
    world.start('c')
    world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))
    expect(sentTo(world, 'a')).toEqual(['refused'])
  })

  test('an acceptance is sent only once it is durable, and is reported after a power failure', () => {
    const world = paxosWorld('abc', {}, 'by hand')

    world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))
    expect(sentTo(world, 'a')).toEqual([])

    world.sync('c')
    expect(sentTo(world, 'a')).toEqual(['accepted'])

    world.crash('c')
    world.start('c')
    world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))
    world.sync('c')
    expect(world.underWay.at(-1)?.message).toMatchObject({
      type: 'promise',
      accepted: { ballot: { round: 1, id: 'a' } },
    })
  })
})

// Goal: a quorum consists of distinct acceptors in one ballot. Acceptances from different ballots do not add up, even
// for the same value, and neither do duplicates.
describe('pitfall C6: a quorum belongs to one ballot', () => {
  const accepted = (round: number, text: string) =>
    ({ type: 'accepted', ballot: { round, id: 'a' }, value: value(text) }) as const

  test('three acceptances in different ballots do not choose a value', () => {
    const world = paxosWorld('abcde')

    for (const [i, from] of ['a', 'b', 'c'].entries()) {
      world.ask('e', (learner) => learner.receive(accepted(i + 1, 'x'), from))
    }

    expect(world.decided).toEqual([])
  })

  test('a duplicate acceptance counts once', () => {
    const world = paxosWorld('abcde')

    for (const from of ['a', 'b', 'b', 'b']) world.ask('e', (learner) => learner.receive(accepted(1, 'x'), from))
    expect(world.decided).toEqual([])

    world.ask('e', (learner) => learner.receive(accepted(1, 'x'), 'c'))
    expect(world.decided).toMatchObject([{ id: 'e', term: 1, command: { origin: 'x' } }])
  })

  test('an acceptance in a higher ballot replaces a lower one, in any order of arrival', () => {
    const world = paxosWorld('abc')

    for (const round of [1, 3, 2]) world.ask('c', (learner) => learner.receive(accepted(round, 'x'), 'a'))
    expect(world.node('c').state.votes).toMatchObject([{ ballot: { round: 3 }, from: ['a'] }])

    world.ask('c', (learner) => learner.receive(accepted(1, 'x'), 'b'))
    expect(world.decided).toEqual([])

    world.ask('c', (learner) => learner.receive(accepted(3, 'x'), 'b'))
    expect(world.decided).toMatchObject([{ id: 'c', term: 3 }])
  })
})
