import { expect, test } from 'vitest'
import { clusterName, interruptedView } from '../../../test/fixtures/pbft/interrupted-view.ts'
import {
  emptyViewChange,
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView, signedPrePrepare, signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { initialState } from './state.ts'
import { viewChangeStatement } from './statements.ts'

// Requests that may have been decided survive view changes, and a request that was lost does not block them. A
// "certificate" proves that a request was prepared. a, b and c are the primaries of views 0, 1 and 2. `interruptedView`
// leaves x prepared but undecided in view 0, and drops b's new-view message.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text)` signs a member's
// request. `emptyViewChange(world, signer, view)` asks for a view, and reports nothing as prepared.

// Goal: a request that may have been decided survives two failed views, even if no replica prepares it in the first.
// Method: view 1 starts, and its primary fails before anything else arrives. View 2 must inherit from view 0.
test('pitfall I8: a request that was prepared two views ago is still proposed', () => {
  const { world } = interruptedView()

  // b's new-view message was lost. An exchange of status messages makes b send it again, so view 1 starts everywhere.
  // The votes of that view are lost.
  world.fire('b', 'status')
  world.fire('c', 'status')
  world.fire('d', 'status')
  world.deliverAll(({ message }) => message.type === 'status' || message.type === 'newView')
  loseAll(world)
  expect(['b', 'c', 'd'].map((id) => world.node(id).state.changing)).toEqual([undefined, undefined, undefined])

  // Three replicas send a view-change message to all four, each with the certificate from view 0.
  requestNextView(world, 'b', 'c', 'd')
  const certificateViews = inFlight(world, 'viewChange').map(({ prepared: [first] }) => first?.view)
  expect(certificateViews).toEqual(Array.from({ length: 3 * 4 }, () => 0))

  world.deliverAll()
  const decisions = world.decided.map(({ id, index, term, command }) => ({
    id,
    index,
    view: term,
    origin: command?.origin,
  }))
  const expected = ['b', 'c', 'd'].map((id) => ({ id, index: 1, view: 2, origin: 'a' }))
  expect(decisions).toEqual(expect.arrayContaining(expected))

  // No checkpoint has become stable, so the request can only have survived through its certificates.
  expect(world.node('c').state.stable).toEqual(initialState([]).stable)
})

// Goal: a faulty replica cannot stall the others with a request that only it still has.
// Method: only c prepares x, and takes no part in view 1, where b assigns the same sequence number to y. c could still
// present its certificate in view 2, so d must keep x as well as y.
test('a request is kept as long as any replica may hold a certificate for it', () => {
  const world = pbftWorld('abcd')

  // Only c receives the prepares for x.
  propose(world, 'a', 'x')
  world.deliverAll(({ message, to }) => message.type !== 'commit' && (message.type !== 'prepare' || to === 'c'))
  loseAll(world)

  // The others start view 1 without c.
  requestNextView(world, 'a', 'b', 'd')
  world.deliverAll(({ message, to }) => (message.type === 'viewChange' || message.type === 'newView') && to !== 'c')

  const y = requestOf(world, 'b', 'y')
  tell(world, 'b', 'd', y, signedPrePrepare(world, { by: 'b', view: 1, sequence: 1 }, y))

  // d's slot for sequence number 1 has accepted y, and holds both requests.
  const { accepted, requests = {} } = world.node('d').state.slots[1] ?? {}
  expect(accepted?.view).toBe(1)
  expect(Object.keys(requests)).toHaveLength(2)
})

/**
 * b, the next primary, has view-change messages from itself, a and c. They form a quorum, but a's has a valid
 * certificate for a request that no correct replica has, as if c and d had lost it in a power failure.
 */
function quorumWithLostRequest(): PbftWorld {
  const world = pbftWorld('abcd')
  const lost = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, requestOf(world, 'a', 'x'))
  const { stable } = initialState([])
  const prepares = ['c', 'd'].map((signer) => {
    const { signature } = signedVote(world, signer, 'prepare', lost)
    return { signer, signature }
  })
  const certificate = { view: 0, sequence: lost.sequence, digest: lost.digest, prePrepare: lost.signature, prepares }
  const claim = { view: 1, stable, prepared: [certificate] }
  const signature = keyOf(world, 'a').env.sign(viewChangeStatement(clusterName, claim))

  requestNextView(world, 'b')
  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')
  tell(world, 'a', 'b', { type: 'viewChange', signer: 'a', ...claim, signature })
  tell(world, 'c', 'b', emptyViewChange(world, 'c', 1))
  return world
}

// Otherwise, a faulty replica could block view changes with a certificate for a request that the others have forgotten.
test('a new view omits a view-change message for a lost request if the others form a quorum', () => {
  const world = quorumWithLostRequest()
  // b waits, because it lacks the request in a's certificate.
  expect(inFlight(world, 'newView')).toEqual([])

  // With d's message, b can start the view without a's.
  tell(world, 'd', 'b', emptyViewChange(world, 'd', 1))
  // The new-view message goes to three backups, and has no pre-prepares.
  expect(inFlight(world, 'newView').map(({ prePrepares }) => prePrepares)).toEqual([[], [], []])
})

test('a new view inherits a lost request if no further view-change message arrives within a status interval', () => {
  const world = quorumWithLostRequest()

  world.fire('b', 'status')

  // The new-view message goes to three backups, and has the pre-prepare for the lost request.
  expect(inFlight(world, 'newView').map(({ prePrepares }) => prePrepares.length)).toEqual([1, 1, 1])
})
