import { describe, expect, test } from 'vitest'
import { paxosWorld, value, type PaxosWorld } from '../../../../test/fixtures/paxos/paxos-script.ts'
import type { Message } from '../index.ts'

// A learner decides a value once a majority of the acceptors have accepted it in the same ballot. Acceptances from
// different ballots do not add up, even for the same value, and neither do duplicates (pitfall C6 in
// verify/pitfalls.md).
//
// `paxosWorld('abc')` creates the nodes a, b and c. No message is delivered by itself: a test hands a node the messages
// that it should receive.

/** Makes the node `to` handle a message from the node `from`. */
function deliver(world: PaxosWorld, message: Message, { from, to }: { from: string; to: string }): void {
  world.ask(to, (node) => node.receive(message, from))
}

// `world.decided` lists the decisions so far. In each, `id` is the learner, and `term` is the round of the ballot.
describe('pitfall C6: a quorum belongs to one ballot', () => {
  /** An acceptor's report that it has accepted the value x in this round. */
  const acceptedInRound = (round: number): Message => ({
    type: 'accepted',
    ballot: { round, id: 'a' },
    value: value('x'),
  })

  test('three of five acceptors do not choose a value if they accept it in different ballots', () => {
    const world = paxosWorld('abcde')

    deliver(world, acceptedInRound(1), { from: 'a', to: 'e' })
    deliver(world, acceptedInRound(2), { from: 'b', to: 'e' })
    deliver(world, acceptedInRound(3), { from: 'c', to: 'e' })

    expect(world.decided).toEqual([])
  })

  test('a duplicate acceptance counts once', () => {
    const world = paxosWorld('abcde')

    for (const from of ['a', 'b', 'b', 'b']) deliver(world, acceptedInRound(1), { from, to: 'e' })
    expect(world.decided).toEqual([])

    // c is the third of five acceptors.
    deliver(world, acceptedInRound(1), { from: 'c', to: 'e' })
    // The fixture stores a value's text in the command's `origin` field.
    expect(world.decided).toMatchObject([{ id: 'e', term: 1, command: { origin: 'x' } }])
  })

  test('an acceptance in a higher ballot replaces a lower one, in any order of arrival', () => {
    const world = paxosWorld('abc')

    // `state.votes` is the learner's tally. Of a's three acceptances, it keeps only the one from round 3.
    for (const round of [1, 3, 2]) deliver(world, acceptedInRound(round), { from: 'a', to: 'c' })
    expect(world.node('c').state.votes).toMatchObject([{ ballot: { round: 3 }, from: ['a'] }])

    // So b makes no majority with a in round 1, but does in round 3.
    deliver(world, acceptedInRound(1), { from: 'b', to: 'c' })
    expect(world.decided).toEqual([])

    deliver(world, acceptedInRound(3), { from: 'b', to: 'c' })
    expect(world.decided).toMatchObject([{ id: 'c', term: 3 }])
  })
})
