import { expect, test } from 'vitest'
import { auditOf, newAudit } from '../../../test/fixtures/pbft/journal-audit.ts'
import { present } from '../../core/index.ts'
import { emptyViewChange, loseAll, pbftWorld, propose, requestOf } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView, signedPrePrepare, signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { firstViewOf } from './configuration.ts'
import { primaryOf } from './quorums.ts'

// An audit searches journals for replicas that have signed contradictory messages. It must never accuse an honest one.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `requestOf(world, member, text)` signs a
// member's request. `emptyViewChange(world, signer, view)` asks for a view, and reports nothing as prepared.

test('honest replicas are never accused, despite message loss, view changes and restarts', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 2, window: 8 })

  for (const [round, text] of ['u', 'v', 'w', 'x', 'y', 'z'].entries()) {
    // In each round, a different replica misses a request. The others then change the view, and it restarts.
    const isolated = present(world.ids[round % 4], 'there are four replicas')
    const proposer = present(world.ids[(round + 1) % 4], 'there are four replicas')
    propose(world, proposer, text)
    world.deliverAll(({ from, to }) => from !== isolated && to !== isolated)
    loseAll(world)

    for (const id of world.ids) if (id !== isolated) requestNextView(world, id)
    world.deliverAll()

    world.crash(isolated)
    world.start(isolated)
  }

  // The replicas made progress, so their journals hold votes to audit.
  expect(world.decided.length).toBeGreaterThan(6)
  expect(auditOf(world, world.ids)).toEqual([])
})

test('after a membership change, the audit checks the new primaries and does not require earlier votes to be reported', () => {
  const world = pbftWorld('abcde')
  // Each configuration is a group of replicas, and has its own range of views. They are numbered from 0, so `view` is
  // the first view of `later`.
  const first = { replicas: ['a', 'b', 'c', 'd', 'e'] }
  const later = { replicas: ['b', 'c', 'd', 'e'] }
  const audit = newAudit(world, [first, later])
  const view = firstViewOf(1)
  const x = requestOf(world, 'c', 'x')
  const y = requestOf(world, 'c', 'y')

  // d commits x in the first configuration, and omits it from a view-change message in the next. Within a single
  // configuration, the audit would count that omission as a contradiction.
  const before = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, x)
  const commits = [{ signer: 'd', signature: signedVote(world, 'd', 'commit', before).signature }]
  audit.add({ type: 'decided', certificate: { ...before, commits }, request: x })
  audit.add({ type: 'viewChange', viewChange: emptyViewChange(world, 'd', view + 1) })

  expect(audit.contradictions).toEqual([])

  // The primary of the next configuration assigns one sequence number to two requests.
  const primary = primaryOf(later, view)
  for (const request of [x, y])
    audit.add({
      type: 'prePrepared',
      prePrepare: signedPrePrepare(world, { by: primary, view, sequence: 1 }, request),
      request,
    })
  expect(audit.contradictions).toMatchObject([{ signer: primary }])
})
