import { expect, test } from 'vitest'
import { auditOf, newAudit } from '../../../test/fixtures/pbft/journal-audit.ts'
import {
  emptyViewChange,
  keyOf,
  pbftWorld,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedPrePrepare, signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import type { PrePrepare } from './messages.ts'
import { defaultPbftOptions } from './options.ts'
import { newViewStatement } from './statements.ts'

// When honest replicas decide differently, an audit of their journals identifies at least f + 1 faulty replicas. Here
// two of four are faulty: a, the primary of view 0, and b, the primary of view 1. The tests write and sign their
// messages.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter. `tell(world, from, to, ...messages)` hands messages straight to a
// replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals, at which it reports its
// progress and resends what may be lost. `requestOf(world, member, text)` signs a member's request.
// `emptyViewChange(world, signer, view)` asks for a view, and reports nothing as prepared.
//
// `auditOf(world, replicas, forgedRecords?)` audits these replicas' journals, and returns the contradictions. In each,
// `first` and `second` describe two messages from the same `signer` that cannot both be honest.

/**
 * Makes the honest replica `id` decide a proposal. It gets a prepare from `backup`, the faulty replica that is not the
 * primary, then its own messages, and then commits from both faulty replicas.
 */
function decide(world: PbftWorld, id: string, proposal: PrePrepare, { backup }: { backup: string }): void {
  tell(world, backup, id, signedVote(world, backup, 'prepare', proposal))
  world.deliverAll(({ from, to }) => from === id && to === id)
  for (const by of ['a', 'b']) tell(world, by, id, signedVote(world, by, 'commit', proposal))
}

/** The faulty a and b make c decide its own request at sequence number 1 in view 0. */
function decideAtC(world: PbftWorld): void {
  const request = requestOf(world, 'c', 'x')
  const prePrepare = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, request)
  tell(world, 'a', 'c', request, prePrepare)
  decide(world, 'c', prePrepare, { backup: 'b' })
}

/** They then start view 1 as if nothing was prepared, and make d decide another request at the same number. */
function undoAtD(world: PbftWorld): void {
  const viewChanges = ['a', 'b', 'd'].map((signer) => emptyViewChange(world, signer, 1))
  const signature = keyOf(world, 'b').env.sign(newViewStatement(defaultPbftOptions.instance, { view: 1, viewChanges }))
  tell(world, 'b', 'd', { type: 'newView', view: 1, viewChanges, prePrepares: [], signature })

  const request = requestOf(world, 'd', 'y')
  const prePrepare = signedPrePrepare(world, { by: 'b', view: 1, sequence: 1 }, request)
  tell(world, 'b', 'd', request, prePrepare)
  decide(world, 'd', prePrepare, { backup: 'a' })
}

test('detects two votes for the same view and sequence number', () => {
  const world = pbftWorld('abcd')

  // The primary proposes x to c, and y to d, for the same sequence number.
  for (const [id, text] of Object.entries({ c: 'x', d: 'y' })) {
    const request = requestOf(world, 'a', text)
    const proposal = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, request)
    tell(world, 'a', id, request, proposal)
    decide(world, id, proposal, { backup: 'b' })
  }

  expect(world.decided).toMatchObject([
    { id: 'c', index: 1 },
    { id: 'd', index: 1 },
  ])
  expect(auditOf(world, ['c', 'd'])).toMatchObject([
    { signer: 'a', first: expect.stringMatching(/^pre-prepare for sequence number 1 in view 0: /) },
    { signer: 'b', first: expect.stringMatching(/^prepare for sequence number 1 in view 0: /) },
  ])
})

test.each(['x', 'y'])("a forged vote for %s in a faulty replica's journal hides no evidence", (forgedText) => {
  const world = pbftWorld('abcd')
  // a has really signed both y and z for one sequence number. The audit first sees a vote with the wrong signature. If
  // it kept that one as a's vote for this number, it would lack one of the two genuine votes that prove the fault.
  const prePrepareFor = (text: string) =>
    signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, requestOf(world, 'a', text))
  const y = prePrepareFor('y')
  const z = prePrepareFor('z')
  const forged = { ...prePrepareFor(forgedText), signature: z.signature }
  const audit = newAudit(world)

  for (const prePrepare of [forged, y, z]) audit.add({ type: 'prePrepared', prePrepare, request: undefined })

  expect(audit.contradictions).toMatchObject([{ signer: 'a' }])
})

test('detects a view-change message that omits a request that its signer committed', () => {
  const world = pbftWorld('abcd')
  decideAtC(world)
  undoAtD(world)
  expect(world.decided).toHaveLength(2)
  // The status timer writes the decisions to the journals.
  for (const id of ['c', 'd']) world.fire(id, 'status')

  // The faulty a also hands in its view-change message with altered content. That must not hide the genuine one.
  const genuine = emptyViewChange(world, 'a', 1)
  const altered = { ...genuine, stable: { ...genuine.stable, sequence: 32 } }
  const contradictions = auditOf(world, ['c', 'd'], [{ type: 'viewChange', viewChange: altered }])

  expect(contradictions).toMatchObject([
    { signer: 'a', second: expect.stringMatching(/does not report that request as prepared/) },
    { signer: 'b' },
  ])
})

// A decision is written with the next record, or in the next status interval. Without the commits, the journal shows
// only that the faulty replicas sent prepares for x, which does not imply that they had a certificate to report.
test('a decision that is lost in a power failure is not evidence', () => {
  const world = pbftWorld('abcd')
  decideAtC(world)

  world.crash('c')
  undoAtD(world)
  world.fire('d', 'status')

  expect(world.decided.map(({ command }) => command?.origin)).toEqual(['c', 'd'])
  expect(auditOf(world, ['c', 'd'])).toEqual([])
})
