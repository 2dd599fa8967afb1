import { describe, expect, test } from 'vitest'
import { paxosWorld, value, type PaxosWorld } from '../../../../test/fixtures/paxos/paxos-script.ts'
import type { Message } from '../index.ts'

// An acceptor that has promised a ballot must refuse lower ones, even after a restart. So its promises and acceptances
// must be on disk before it responds (pitfall C1 in verify/pitfalls.md).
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

// In these tests, c is the acceptor, and a and b are competing proposers.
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
