import { expect, test } from 'vitest'
import { clusterName, interruptedView } from '../../../test/fixtures/pbft/interrupted-view.ts'
import { present } from '../../core/index.ts'
import { keyOf, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import type { NewView, PreparedCertificate } from './messages.ts'
import { newViewStatement, nullRequest, viewChangeStatement } from './statements.ts'

// A backup checks the new-view message of the next primary (§4.4 of the PBFT paper). That message contains a quorum's
// view-change messages, and a pre-prepare for each request that they report as prepared. Here b, the primary of view 1,
// tampers with it. `interruptedView` leaves x prepared but undecided in view 0, and returns b's correct message, which
// no backup has received.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. `tell(world, from, to, ...messages)`
// hands messages straight to a replica.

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
    signedVote(world, 'b', 'prePrepare', { ...prePrepare, digest: nullRequest }),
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

  /** Whether c accepts the new view after b has altered the certificate in its own view-change message. */
  const isAcceptedWith = (change: Partial<PreparedCertificate>): boolean => {
    const claim = { ...fromB, prepared: [{ ...certificate, ...change }] }
    const signature = keyOf(world, 'b').env.sign(viewChangeStatement(clusterName, claim))
    return isAcceptedByC(world, { ...newView, viewChanges: [{ ...claim, signature }, ...others] })
  }

  expect(isAcceptedWith({ prepares: [first] }), 'one prepare').toBe(false)
  expect(isAcceptedWith({ prepares: [first, first] }), 'the same prepare twice').toBe(false)
  const fromPrimary = { signer: 'a', signature: certificate.prePrepare }
  expect(isAcceptedWith({ prepares: [first, fromPrimary] }), 'the pre-prepare as a prepare').toBe(false)
  expect(isAcceptedWith({ sequence: 2 }), 'a different sequence number').toBe(false)
  expect(isAcceptedWith({}), 'unmodified').toBe(true)
})

test('pitfall I3: a duplicated view-change message counts only once', () => {
  const { world, newView } = interruptedView()
  const first = present(newView.viewChanges[0], 'a quorum has requested the view')
  const second = present(newView.viewChanges[1], 'a quorum has requested the view')

  expect(isAcceptedByC(world, { ...newView, viewChanges: [first, second, second] })).toBe(false)
})
