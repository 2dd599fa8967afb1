import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import {
  emptyViewChange,
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { NewView, PreparedCertificate, StableCheckpoint, ViewChange } from './messages.ts'
import { inheritanceOf } from './new-view.ts'
import { initialState } from './state.ts'
import { newViewStatement, nullRequest, signedPhase, viewChangeStatement } from './statements.ts'

// §4.4: starting a new view. a, b and c are the primaries of views 0, 1 and 2, and `resign` requests the next view. No
// time passes: the tests deliver messages and fire timers by hand.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
// `prePrepareOf(world, signer, view, sequence, request)` signs a pre-prepare in the name of a faulty replica.

/** Signed statements include the name of the cluster, which is empty by default. */
const clusterName = ''
const noSignature = new Uint8Array(0)
const digestP = 'a'.repeat(64)
const digestQ = 'b'.repeat(64)
const digestR = 'c'.repeat(64)

function prepared({ sequence, view }: { sequence: number; view: number }, digest: string): PreparedCertificate {
  return { sequence, view, digest, prePrepare: noSignature, prepares: [] }
}

/** An unsigned view-change message for view 9, which is later than the view of any certificate here. */
function viewChangeOf(
  signer: string,
  { stable }: { stable: number },
  ...certificates: PreparedCertificate[]
): ViewChange {
  const checkpoint: StableCheckpoint = { sequence: stable, digest: nullRequest, votes: [] }
  return { type: 'viewChange', view: 9, signer, stable: checkpoint, prepared: certificates, signature: noSignature }
}

test('pitfall I6: a new view starts at the highest stable checkpoint, takes the highest-view certificates, and fills gaps', () => {
  const viewChanges = [
    viewChangeOf(
      'a',
      { stable: 2 },
      prepared({ sequence: 3, view: 1 }, digestP),
      prepared({ sequence: 4, view: 5 }, digestQ),
    ),
    viewChangeOf('b', { stable: 3 }, prepared({ sequence: 4, view: 7 }, digestR)),
    viewChangeOf(
      'c',
      { stable: 0 },
      prepared({ sequence: 1, view: 8 }, digestP),
      prepared({ sequence: 2, view: 8 }, digestP),
      prepared({ sequence: 4, view: 2 }, digestP),
      prepared({ sequence: 6, view: 1 }, digestP),
    ),
  ]

  for (const order of [viewChanges, viewChanges.toReversed()]) {
    const { stable, digests } = inheritanceOf(order)
    expect(stable.sequence).toBe(3)
    // Sequence number 4 gets the request from view 7, nobody has prepared 5, and only c has prepared 6.
    expect(digests).toEqual([digestR, nullRequest, digestP])
  }
})

/**
 * All replicas prepare x in view 0, but none executes it, and a fails. Returns the correct new-view message of b, the
 * primary of view 1, for the tests to tamper with.
 */
function interruptedView(): { readonly world: PbftWorld; readonly newView: NewView } {
  const world = pbftWorld('abcd')
  propose(world, 'a', 'x')
  world.deliverAll(({ message }) => message.type !== 'commit')
  loseAll(world)

  for (const id of ['b', 'c', 'd']) world.ask(id, (pbft) => pbft.resign())
  world.deliverAll(({ message }) => message.type === 'viewChange')
  const newView = present(inFlight(world, 'newView')[0], 'b has started view 1')
  loseAll(world)
  return { world, newView }
}

/** Signs the new-view message as b, and sends it to c. Returns whether c has entered the view. */
function isAcceptedByC(world: PbftWorld, newView: NewView): boolean {
  const key = keyOf(world, 'b')
  const signature = key.env.sign(newViewStatement(clusterName, newView))
  tell(world, 'b', 'c', { ...newView, signature })
  return world.node('c').state.changing === undefined
}

test('pitfall I7: a backup rejects a new view that does not follow from its view-change messages', () => {
  const { world, newView } = interruptedView()
  expect(newView.prePrepares).toHaveLength(1)

  // b replaces the prepared request with the null request.
  const prePrepares = newView.prePrepares.map((prePrepare) =>
    signedPhase(keyOf(world, 'b'), 'prePrepare', { ...prePrepare, digest: nullRequest }),
  )

  expect(isAcceptedByC(world, { ...newView, prePrepares })).toBe(false)
  expect(isAcceptedByC(world, { ...newView, prePrepares: [] })).toBe(false)
  expect(isAcceptedByC(world, newView)).toBe(true)
})

test('pitfall I7: a backup rejects a new view that contains an invalid certificate', () => {
  const { world, newView } = interruptedView()
  const [fromB, ...others] = newView.viewChanges.toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
  if (fromB?.signer !== 'b') throw new Error("b's view-change message must be among them")
  const certificate = present(fromB.prepared[0], 'b has prepared x')
  const first = present(certificate.prepares[0], 'two backups have prepared x')
  expect(certificate.prepares[1]).toBeDefined()

  const isAcceptedWith = (change: Partial<PreparedCertificate>): boolean => {
    const claim = { ...fromB, prepared: [{ ...certificate, ...change }] }
    const signature = keyOf(world, 'b').env.sign(viewChangeStatement(clusterName, claim))
    return isAcceptedByC(world, { ...newView, viewChanges: [{ ...claim, signature }, ...others] })
  }

  expect(isAcceptedWith({ prepares: [first] }), 'one prepare').toBe(false)
  expect(isAcceptedWith({ prepares: [first, first] }), 'the same prepare twice').toBe(false)
  expect(isAcceptedWith({ prepares: [first, { signer: 'a', signature: certificate.prePrepare }] }), 'the primary').toBe(
    false,
  )
  expect(isAcceptedWith({ sequence: 2 }), 'a different sequence number').toBe(false)
  expect(isAcceptedWith({}), 'unmodified').toBe(true)
})

test('pitfall I3: a duplicated view-change message counts only once', () => {
  const { world, newView } = interruptedView()
  const first = present(newView.viewChanges[0], 'a quorum has requested the view')
  const second = present(newView.viewChanges[1], 'a quorum has requested the view')

  expect(isAcceptedByC(world, { ...newView, viewChanges: [first, second, second] })).toBe(false)
})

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
  for (const id of ['b', 'c', 'd']) world.ask(id, (pbft) => pbft.resign())
  const certificateViews = inFlight(world, 'viewChange').map(({ prepared: [first] }) => first?.view)
  expect(certificateViews).toEqual(Array.from({ length: 12 }, () => 0))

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
  for (const id of ['a', 'b', 'd']) world.ask(id, (pbft) => pbft.resign())
  world.deliverAll(({ message, to }) => (message.type === 'viewChange' || message.type === 'newView') && to !== 'c')

  const y = requestOf(world, 'b', 'y')
  tell(world, 'b', 'd', y, prePrepareOf(world, 'b', 1, 1, y))

  const { accepted, requests = {} } = world.node('d').state.slots[1] ?? {}
  expect(accepted?.view).toBe(1)
  expect(Object.keys(requests)).toHaveLength(2)
})

// Goal: a faulty replica cannot block view changes with a certificate for a request that the others have forgotten.
// Method: a presents a valid certificate, with prepares that are signed in the names of c and d. No correct replica has
// the request itself, as if c and d had lost it in a power failure.
test('a new view omits a view-change message for a lost request if the others form a quorum', () => {
  const world = pbftWorld('abcd')
  const lost = prePrepareOf(world, 'a', 0, 1, requestOf(world, 'a', 'x'))
  const { stable } = initialState([])
  const prepares = ['c', 'd'].map((signer) => {
    const { signature } = signedPhase(keyOf(world, signer), 'prepare', lost)
    return { signer, signature }
  })
  const certificate = { view: 0, sequence: lost.sequence, digest: lost.digest, prePrepare: lost.signature, prepares }
  const claim = { view: 1, stable, prepared: [certificate] }
  const signature = keyOf(world, 'a').env.sign(viewChangeStatement(clusterName, claim))

  // b, a and c form a quorum, but b waits, because it lacks the request in a's certificate.
  world.ask('b', (pbft) => pbft.resign())
  world.deliverAll(({ from, to }) => from === 'b' && to === 'b')
  tell(world, 'a', 'b', { type: 'viewChange', signer: 'a', ...claim, signature })
  tell(world, 'c', 'b', emptyViewChange(world, 'c', 1))
  expect(inFlight(world, 'newView')).toEqual([])
  const waitingState = structuredClone(world.node('b').state)

  // With d's message, b can start the view without a's.
  tell(world, 'd', 'b', emptyViewChange(world, 'd', 1))
  // The new-view message goes to three backups, and has no pre-prepares.
  expect(inFlight(world, 'newView').map(({ prePrepares }) => prePrepares)).toEqual([[], [], []])

  // Back in the earlier state, d's message never arrives. After one status interval, b uses a's, and inherits its
  // request.
  loseAll(world)
  world.node('b').state = waitingState
  world.fire('b', 'status')
  expect(inFlight(world, 'newView').map(({ prePrepares }) => prePrepares.length)).toEqual([1, 1, 1])
})
