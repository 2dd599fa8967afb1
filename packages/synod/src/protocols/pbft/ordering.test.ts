import { expect, test } from 'vitest'
import { acceptAtB, deliverOwnVotesToB, messagesPerVote } from '../../../test/fixtures/pbft/accepted-request.ts'
import { inFlight, keyOf, pbftWorld, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView, signedPrePrepare, signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'
import { signedPhase } from './statements.ts'

// Which votes count in PBFT's normal case (§4.2 of the PBFT paper). A backup sends a prepare for the primary's
// pre-prepare, and a commit once it has prepares from two backups. Three commits decide the request. `acceptAtB` gives
// b the pre-prepare for a request x at sequence number 1, so that b sends its prepare.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. `requestOf(world, member, text)` signs a member's request.

test('pitfall I1: a replica sends a commit only after it has prepared the request', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  deliverOwnVotesToB(world)
  expect(inFlight(world, 'commit')).toEqual([])

  tell(world, 'c', 'b', signedVote(world, 'c', 'prepare', prePrepare))
  expect(inFlight(world, 'commit')).toHaveLength(messagesPerVote)
})

test('pitfall I2: a second pre-prepare for the same view and sequence number is rejected', () => {
  const world = pbftWorld('abcd')
  acceptAtB(world)

  const y = requestOf(world, 'c', 'y')
  tell(world, 'c', 'b', y)
  tell(world, 'a', 'b', signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, y))

  const preparedDigests = new Set(inFlight(world, 'prepare').map(({ digest }) => digest))
  expect(preparedDigests.size).toBe(1)
})

test('pitfall I4: a prepare from the primary is not counted', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)
  deliverOwnVotesToB(world)

  tell(world, 'a', 'b', signedVote(world, 'a', 'prepare', prePrepare))

  expect(inFlight(world, 'commit')).toEqual([])
})

test('pitfall I27: a vote for another cluster, view or sequence number is not counted', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)
  deliverOwnVotesToB(world)

  // One more valid prepare would make b commit. Each of these was signed for something else, and then relabeled.
  const { signature } = signedPhase(keyOf(world, 'c', 'another cluster'), 'prepare', prePrepare)
  tell(world, 'c', 'b', { ...prePrepare, type: 'prepare', signature })
  const forOtherSequence = signedVote(world, 'c', 'prepare', { ...prePrepare, sequence: 2 })
  tell(world, 'c', 'b', { ...forOtherSequence, sequence: 1 })
  const forLaterView = signedVote(world, 'c', 'prepare', { ...prePrepare, view: 4 })
  tell(world, 'c', 'b', { ...forLaterView, view: 0 })
  const commit = signedVote(world, 'c', 'commit', prePrepare)
  tell(world, 'c', 'b', { ...commit, type: 'prepare' })

  // A genuine prepare does not count either if it is for another view, even one in which a is the primary again.
  tell(world, 'c', 'b', forLaterView)

  expect(inFlight(world, 'commit')).toEqual([])
})

test('pitfall I3: repeated votes from one replica count only once', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  // b has not received its own prepare yet.
  for (const phase of ['prepare', 'commit'] as const)
    for (let i = 0; i < 3; i++) tell(world, 'c', 'b', signedVote(world, 'c', phase, prePrepare))

  expect(inFlight(world, 'commit')).toEqual([])
  expect(decidedOf(world.node('b').state)).toBe(0)
})

test('pitfall I30: a concurrent decision and view change do not block each other', () => {
  const world = pbftWorld('abcd')
  const prePrepare = acceptAtB(world)

  // b asks for view 1, and then receives a quorum of commits from view 0.
  requestNextView(world, 'b')
  for (const id of ['a', 'c', 'd']) tell(world, id, 'b', signedVote(world, id, 'commit', prePrepare))

  const { state } = world.node('b')
  expect(decidedOf(state)).toBe(1)
  expect(state.changing?.view).toBe(1)
})
