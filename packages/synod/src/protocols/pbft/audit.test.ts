import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import {
  emptyViewChange,
  keyOf,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { Audit, type Contradiction } from './audit.ts'
import { firstViewOf } from './configuration.ts'
import type { Durable } from './messages.ts'
import { defaultPbftOptions } from './options.ts'
import { primaryOf } from './quorums.ts'
import { newViewStatement, signedPhase } from './statements.ts'

// Goal: when honest replicas decide differently, their journals identify at least f + 1 faulty replicas and no honest
// one.
// Method: two of four replicas are faulty, and undo a decision in each of the two possible ways.
//
// The faulty replicas are a and b, whose messages the test writes and signs itself. a is the primary of view 0, and b
// of view 1.
//
// - `keyOf(world, id)` gives a replica's signing key, and `tell(world, from, to, ...messages)` delivers messages.
// - `requestOf(world, origin, text)` is a signed request.
// - `prePrepareOf(world, primary, view, sequence, request)` is a primary's signed proposal.

function newAudit(world: PbftWorld): Audit {
  // An audit only verifies signatures, so it needs no replica's key.
  const { env, options } = keyOf(world, '')
  return new Audit({ env, options, groups: new Map([[0, { replicas: world.ids }]]) })
}

/** Audits the journals of the honest replicas, followed by any forged records. */
function auditOf(
  world: PbftWorld,
  honest: readonly string[],
  forged: readonly Durable[] = [],
): readonly Contradiction[] {
  const audit = newAudit(world)
  for (const id of honest) for (const record of world.disk(id)) audit.add(record)
  for (const record of forged) audit.add(record)
  return audit.contradictions
}

/**
 * Makes the honest replica `id` decide a proposal. It gets a prepare from `backup`, the faulty replica that is not the
 * primary, then its own messages, and then commits from both faulty replicas.
 */
function decide(world: PbftWorld, id: string, proposal: ReturnType<typeof prePrepareOf>, backup: string): void {
  tell(world, backup, id, signedPhase(keyOf(world, backup), 'prepare', proposal))
  world.deliverAll(({ from, to }) => from === id && to === id)
  for (const by of ['a', 'b']) tell(world, by, id, signedPhase(keyOf(world, by), 'commit', proposal))
}

/** The faulty a and b make c decide its own request at sequence number 1 in view 0. */
function decideAtC(world: PbftWorld): void {
  const request = requestOf(world, 'c', 'x')
  const prePrepare = prePrepareOf(world, 'a', 0, 1, request)
  tell(world, 'a', 'c', request, prePrepare)
  decide(world, 'c', prePrepare, 'b')
}

/** They then start view 1 as if nothing was prepared, and make d decide another request at the same number. */
function undoAtD(world: PbftWorld): void {
  const viewChanges = ['a', 'b', 'd'].map((signer) => emptyViewChange(world, signer, 1))
  const signature = keyOf(world, 'b').env.sign(newViewStatement(defaultPbftOptions.instance, { view: 1, viewChanges }))
  tell(world, 'b', 'd', { type: 'newView', view: 1, viewChanges, prePrepares: [], signature })

  const request = requestOf(world, 'd', 'y')
  const prePrepare = prePrepareOf(world, 'b', 1, 1, request)
  tell(world, 'b', 'd', request, prePrepare)
  decide(world, 'd', prePrepare, 'a')
}

test('detects two votes for the same view and sequence number', () => {
  const world = pbftWorld('abcd')

  for (const [id, text] of [
    ['c', 'x'],
    ['d', 'y'],
  ] as const) {
    const request = requestOf(world, 'a', text)
    const proposal = prePrepareOf(world, 'a', 0, 1, request)
    tell(world, 'a', id, request, proposal)
    decide(world, id, proposal, 'b')
  }

  expect(world.decided.map(({ id, index }) => [id, index])).toEqual([
    ['c', 1],
    ['d', 1],
  ])
  expect(auditOf(world, ['c', 'd'])).toMatchObject([
    { signer: 'a', first: expect.stringMatching(/^pre-prepare for sequence number 1 in view 0: /) },
    { signer: 'b', first: expect.stringMatching(/^prepare for sequence number 1 in view 0: /) },
  ])
})

test.each(['x', 'y'])("a forged vote for %s in a faulty replica's journal hides no evidence", (forgedText) => {
  const world = pbftWorld('abcd')
  // a has really signed both y and z for one sequence number. The audit first sees a vote with the wrong signature.
  const prePrepareFor = (text: string) => prePrepareOf(world, 'a', 0, 1, requestOf(world, 'a', text))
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

test('honest replicas are never accused, despite message loss, view changes and restarts', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 2, window: 8 })

  for (const [round, text] of ['u', 'v', 'w', 'x', 'y', 'z'].entries()) {
    // In each round, a different replica misses a request. The others then change the view, and it restarts.
    const isolated = present(world.ids[round % 4], 'there are four replicas')
    const proposer = present(world.ids[(round + 1) % 4], 'there are four replicas')
    propose(world, proposer, text)
    world.deliverAll(({ from, to }) => from !== isolated && to !== isolated)
    loseAll(world)

    for (const id of world.ids) if (id !== isolated) world.ask(id, (pbft) => pbft.resign())
    world.deliverAll()

    world.crash(isolated)
    world.start(isolated)
  }

  expect(world.decided.length).toBeGreaterThan(6)
  expect(auditOf(world, world.ids)).toEqual([])
})

test('after a membership change, the audit checks the new primaries and does not require earlier votes to be reported', () => {
  const world = pbftWorld('abcde')
  const { env, options } = keyOf(world, '')
  // Each configuration is a group of replicas, and has its own range of views.
  const first = { replicas: ['a', 'b', 'c', 'd', 'e'] }
  const later = { replicas: ['b', 'c', 'd', 'e'] }
  const groups = new Map([first, later].entries())
  const audit = new Audit({ env, options, groups })
  const view = firstViewOf(1)
  const x = requestOf(world, 'c', 'x')
  const y = requestOf(world, 'c', 'y')

  // d commits x in the first configuration, and omits it from a view-change message in the next.
  const before = prePrepareOf(world, 'a', 0, 1, x)
  const commits = [{ signer: 'd', signature: signedPhase(keyOf(world, 'd'), 'commit', before).signature }]
  audit.add({ type: 'decided', certificate: { ...before, commits }, request: x })
  audit.add({ type: 'viewChange', viewChange: emptyViewChange(world, 'd', view + 1) })

  expect(audit.contradictions).toEqual([])

  // The primary of the next configuration assigns one sequence number to two requests.
  const primary = primaryOf(later, view)
  for (const request of [x, y])
    audit.add({ type: 'prePrepared', prePrepare: prePrepareOf(world, primary, view, 1, request), request })
  expect(audit.contradictions).toMatchObject([{ signer: primary }])
})
