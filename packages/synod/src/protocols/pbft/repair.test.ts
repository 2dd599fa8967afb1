import { expect, test } from 'vitest'
import { afterRepairOfD, loseRecords, shortWindow } from '../../../test/fixtures/pbft/lost-records.ts'
import type { NodeId } from '../../core/index.ts'
import { loseAll, pbftWorld, propose, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'

// A replica that has lost its records never contradicts anything that it may have signed. So it "repairs" itself:
//
// 1. It follows the others without voting, and signs a new request.
// 2. That request gets some sequence number s. A replica votes at most one `window` ahead, so none of its lost votes is
//    above s + `window`. That is the repair's "bound".
// 3. The repair ends once a checkpoint at or above the bound is stable.
//
// With `shortWindow`, checkpoints are 2 apart, and the window is 4.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. No time passes: `fire(id, 'status')` ends
// one of a replica's status intervals, at which it reports its progress and resends what may be lost.

const voteTypes = ['prePrepare', 'prepare', 'commit', 'checkpoint', 'viewChange', 'newView', 'tellCommitted']

/** Delivers everything, and returns the kinds of votes that this replica has sent. */
function deliverAndListVotes(world: PbftWorld, id: NodeId): string[] {
  const seen = new Set<string>()
  world.deliverAll(({ from, message }) => {
    const messages = message.type === 'bundle' ? message.messages : [message]
    if (from === id) for (const { type } of messages) seen.add(type)
    return true
  })
  return voteTypes.filter((type) => seen.has(type))
}

test('a replica that has lost records abstains until a checkpoint one window after its own request is stable', () => {
  const world = pbftWorld('abcd', shortWindow)
  loseRecords(world, 'd')

  // Its first request gets sequence number 1, so it may have voted up to 5. The next checkpoint is at 6.
  for (let sequence = 1; sequence <= 5; sequence++) {
    // Each of these events would normally make d vote: a request to order, a peer's read, its own wish for a new view,
    // and its status timer.
    propose(world, 'd', '')
    world.ask('b', (pbft) => pbft.read(sequence))
    requestNextView(world, 'd')
    world.fire('d', 'status')

    const votesOfD = deliverAndListVotes(world, 'd')
    expect(votesOfD).toEqual([])
    expect(world.node('d').status).toMatchObject({ decided: sequence, repairing: true })
  }

  propose(world, 'd', '')
  world.deliverAll()
  expect(world.node('d').status.repairing).toBe(false)
})

test('a repaired replica abstains in the view of its repair, and votes in the next one', () => {
  const world = afterRepairOfD()

  propose(world, 'b', 'x')
  const votesInSameView = deliverAndListVotes(world, 'd')
  expect(votesInSameView).not.toContain('prepare')

  // Without a, the next view needs d.
  world.crash('a')
  propose(world, 'b', 'y')
  requestNextView(world, 'c')
  const votesInNextView = deliverAndListVotes(world, 'd')
  expect(votesInNextView).toContain('commit')
  // Six requests were decided during the repair, followed by x and y.
  expect(['b', 'c', 'd'].map((id) => decidedOf(world.node(id).state))).toEqual([8, 8, 8])
})

test("a request signed before the loss does not set the repair's bound", () => {
  const world = pbftWorld('abcd', shortWindow)
  // d's request reaches the others, but is not decided yet when d loses its records.
  propose(world, 'd', 'old')
  world.deliverAll(({ message }) => message.type === 'request')

  loseRecords(world, 'd')
  world.deliverAll()

  // The old request has got sequence number 1. If that had set the bound, the repair would end at checkpoint 6. Nine
  // more requests are decided, which is well beyond that.
  for (let i = 0; i < 9; i++) {
    propose(world, 'b', 'x')
    world.deliverAll()
  }

  // The replicas exchange their status, from which d catches up.
  for (const id of world.ids) world.fire(id, 'status')
  world.deliverAll()
  world.fire('d', 'status')
  world.deliverAll()

  expect(world.node('d').status).toMatchObject({ decided: 10, repairing: true })
})

test('a primary that has lost records orders nothing, and does not report itself as the leader', () => {
  const world = pbftWorld('abcd', shortWindow)
  // a gives x the sequence number 1, but no other replica learns of that. If a ordered y after its loss, it would sign
  // a second request for the same number.
  propose(world, 'b', 'x')
  world.deliverAll(({ to }) => to === 'a')
  loseAll(world)

  loseRecords(world, 'a')
  propose(world, 'c', 'y')

  const votesOfA = deliverAndListVotes(world, 'a')
  expect(votesOfA).toEqual([])
  expect(world.node('a').status.leading).toBe(false)
})
