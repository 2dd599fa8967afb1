import { describe, expect, test } from 'vitest'
import { paxosWorld, value, type PaxosWorld } from '../../../../test/fixtures/paxos/paxos-script.ts'
import type { Message } from '../index.ts'

// Tests for two common mistakes in implementations of Paxos. C1 and C6 are their numbers in verify/pitfalls.md.
//
// `paxosWorld('abc')` creates the nodes a, b and c. No message is delivered by itself: a test hands a node the messages
// that it should receive, and the node's responses collect in `world.underWay`.

/** Makes the node `to` handle a message from the node `from`. */
function deliver(world: PaxosWorld, message: Message, { from, to }: { from: string; to: string }): void {
  world.ask(to, (node) => node.receive(message, from))
}

/** The types of the messages that have been sent to a node, oldest first. */
function sentTo(world: PaxosWorld, to: string): string[] {
  return world.underWay.filter((packet) => packet.to === to).map(({ message }) => message.type)
}

// An acceptor that has promised a ballot must refuse lower ones, even after a restart. So its promises and acceptances
// must be on disk before it responds. In these tests, c is the acceptor, and a and b are competing proposers.
describe('pitfall C1: a promise is checked and durable', () => {
  // A ballot consists of a round number and the proposer's ID.
  const prepareBallot1: Message = { type: 'prepare', ballot: { round: 1, id: 'a' } }
  const acceptBallot1: Message = { type: 'accept', ballot: { round: 1, id: 'a' }, value: value('x') }
  const prepareBallot2: Message = { type: 'prepare', ballot: { round: 2, id: 'b' } }

  /** In this world, a node's writes become durable only when the test calls `world.sync`. */
  function worldWithManualSyncs(): PaxosWorld {
    const defaultOptions = {}
    return paxosWorld('abc', defaultOptions, 'by hand')
  }

  test('a proposal below the promise is refused', () => {
    const world = paxosWorld('abc')
    deliver(world, prepareBallot1, { from: 'a', to: 'c' })
    deliver(world, prepareBallot2, { from: 'b', to: 'c' })

    deliver(world, acceptBallot1, { from: 'a', to: 'c' })

    expect(sentTo(world, 'a')).toEqual(['promise', 'refused'])
    expect(world.node('c').state.accepted).toBe(undefined)
  })

  test('a promise is sent only once it is durable, and survives a power failure', () => {
    const world = worldWithManualSyncs()

    deliver(world, prepareBallot2, { from: 'b', to: 'c' })
    expect(sentTo(world, 'b')).toEqual([])

    world.sync('c')
    expect(sentTo(world, 'b')).toEqual(['promise'])

    world.crash('c')
    world.start('c')
    deliver(world, acceptBallot1, { from: 'a', to: 'c' })
    expect(sentTo(world, 'a')).toEqual(['refused'])
  })

  test('an acceptance is sent only once it is durable, and is reported after a power failure', () => {
    const world = worldWithManualSyncs()

    deliver(world, acceptBallot1, { from: 'a', to: 'c' })
    expect(sentTo(world, 'a')).toEqual([])

    world.sync('c')
    expect(sentTo(world, 'a')).toEqual(['accepted'])

    // After the restart, c's promise to b must mention the ballot that c has accepted.
    world.crash('c')
    world.start('c')
    deliver(world, prepareBallot2, { from: 'b', to: 'c' })
    world.sync('c')
    expect(world.underWay.at(-1)?.message).toMatchObject({
      type: 'promise',
      accepted: { ballot: { round: 1, id: 'a' } },
    })
  })
})

// A learner decides a value once a majority of the acceptors have accepted it in the same ballot. Acceptances from
// different ballots do not add up, even for the same value, and neither do duplicates.
//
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
