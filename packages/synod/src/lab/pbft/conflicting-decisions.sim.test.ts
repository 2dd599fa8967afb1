import { expect, test } from 'vitest'
import {
  emptyViewChange,
  keyOf,
  pbftWorld,
  prePrepareOf,
  requestOf,
  tell,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { newViewStatement, signedPhase } from '../../protocols/pbft/statements.ts'
import { proposeAt, twinsWorld } from '../../../test/fixtures/pbft/twins-world.ts'

// Goal: two faulty replicas of four can make the honest ones decide different requests.
// Method: scripted runs. A string such as 'ab' lists replicas, and a is the first primary.
// `tell(world, from, to, ...messages)` hands messages to a replica as if `from` had sent them, and `keyOf` lets the
// test sign as a replica.

test('two faulty replicas that hide their certificates undo a decision', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'c', 'x')
  const y = requestOf(world, 'd', 'y')
  const sequence = 1
  const oldView = 0
  const newView = 1
  const proposalOfX = prePrepareOf(world, 'a', oldView, sequence, x)
  const vote = (by: string, to: string, type: 'prepare' | 'commit', proposal: typeof proposalOfX): void =>
    tell(world, by, to, signedPhase(keyOf(world, by), type, proposal))

  // The faulty replicas are a and b. They vote for x, but tell only c, whose own vote completes the quorum of three.
  // A replica's own vote reaches it as a message, which must be delivered too.
  tell(world, 'a', 'c', x, proposalOfX)
  vote('b', 'c', 'prepare', proposalOfX)
  world.deliverAll(({ from, to }) => from === 'c' && to === 'c')
  for (const id of ['a', 'b']) vote(id, 'c', 'commit', proposalOfX)

  // Then they start view 1, whose primary is b. Their view-change messages should carry the certificate for x, but are
  // empty. That of d is empty too, since d never saw x. So sequence number 1 seems free, and d decides y for it.
  const viewChanges = ['a', 'b', 'd'].map((signer) => emptyViewChange(world, signer, newView))
  const signature = keyOf(world, 'b').env.sign(newViewStatement('', { view: newView, viewChanges }))
  const proposalOfY = prePrepareOf(world, 'b', newView, sequence, y)
  tell(world, 'b', 'd', { type: 'newView', view: newView, viewChanges, prePrepares: [], signature }, y, proposalOfY)
  vote('a', 'd', 'prepare', proposalOfY)
  world.deliverAll(({ from, to }) => from === 'd' && to === 'd')
  for (const id of ['a', 'b']) vote(id, 'd', 'commit', proposalOfY)

  // c and d have each decided their own request at the same index.
  expect(world.decided.map(({ id, index, command }) => ({ id, index, requestOf: command?.origin }))).toEqual([
    { id: 'c', index: 1, requestOf: 'c' },
    { id: 'd', index: 1, requestOf: 'd' },
  ])
})

test('twins: two faulty replicas cause conflicting decisions, but one cannot', () => {
  /**
   * A faulty replica runs as two _twins_, such as a and A. Both follow the protocol and sign with the same key, but
   * they hear different messages, so together they contradict themselves.
   *
   * c and d each propose a request, and messages are delivered only within each of the `sides`. Returns what the honest
   * replicas decide.
   */
  const decidedWithFaulty = (liars: string, sides: readonly string[]): readonly string[] => {
    const world = twinsWorld('abcd', liars)
    for (const id of 'cd') proposeAt(world, id, id)
    world.deliverAll(({ from, to }) => sides.some((side) => side.includes(from) && side.includes(to)))
    const honest = world.decided.filter(({ id }) => world.honest.includes(id))
    return honest.map(({ id, index, command }) => `${id} decided ${command?.origin}'s request at ${index}`).toSorted()
  }

  // With one faulty replica, only the first side has a quorum of three. With two, both sides have one.
  expect(decidedWithFaulty('a', ['abc', 'Ad'])).toEqual(["b decided c's request at 1", "c decided c's request at 1"])
  expect(decidedWithFaulty('ab', ['abc', 'ABd'])).toEqual(["c decided c's request at 1", "d decided d's request at 1"])
})
