import { expect, test } from 'vitest'
import { loseAll, pbftWorld, propose, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { decisionCounts, signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'

// Every replica eventually learns each decision, although commits are delayed, messages are dropped, or a faulty peer
// holds up its fetching. A replica that sees from `status` messages that it lags sends `fetch`, and gets the decisions
// in `entries`.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text)` signs a member's
// request.

test('pitfall I14: messages that a lagging backup dropped are resent once its window has advanced', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 2 })
  // Without d, every decision needs c's votes. c misses the checkpoint messages for the first two requests.
  world.crash('d')

  for (const text of ['1', '2']) {
    propose(world, 'a', text)
    world.deliverAll(({ message, to }) => message.type !== 'checkpoint' || to !== 'c')
    loseAll(world)
  }

  propose(world, 'a', '3')
  world.deliverAll()
  // c does not know that the first checkpoints are stable, so sequence number 3 is above its window.
  expect(decidedOf(world.node('c').state)).toBe(2)

  // Status messages bring c the stable checkpoints, and make the others repeat their votes.
  for (let i = 0; i < 4; i++) {
    for (const id of ['a', 'b', 'c']) world.fire(id, 'status')
    world.deliverAll()
  }
  expect(['a', 'b', 'c'].map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3])
})

// Goal: commits cost no extra frame if no client at the receiver is waiting for the decision.
// Method: d proposes, so only d and the primary, a, need the commits immediately.
test('delayed commits are sent with the next message, with a read response, or after commitDelay', () => {
  const world = pbftWorld('abcd', { commitDelay: 5 })

  propose(world, 'd', '1')
  world.deliverAll()
  expect(decisionCounts(world)).toEqual({ a: 1, b: 0, c: 0, d: 1 })

  // The commits for the first request travel with the messages for the second.
  propose(world, 'd', '2')
  world.deliverAll()
  expect(decisionCounts(world)).toEqual({ a: 2, b: 1, c: 1, d: 2 })

  // b gets the remaining commits with the responses to its read.
  const readId = 7
  world.ask('b', (pbft) => pbft.read(readId))
  world.deliverAll()
  expect(decisionCounts(world)).toEqual({ a: 2, b: 2, c: 1, d: 2 })
  expect(world.answered).toEqual([{ by: 'b', id: readId, index: 2 }])

  // c gets them when the delay ends.
  for (const id of ['a', 'b', 'd']) world.fire(id, 'commits')
  world.deliverAll()
  expect(decisionCounts(world)).toEqual({ a: 2, b: 2, c: 2, d: 2 })
})

test('a faulty primary cannot keep a replica from fetching decisions from an honest one', () => {
  const world = pbftWorld('abcd')
  // The faulty primary sends c a pre-prepare without its request, so c must fetch that request too. Then a and b both
  // claim to have a decision that c lacks, and c must eventually ask both.
  tell(world, 'a', 'c', signedPrePrepare(world, { by: 'a', view: 0, sequence: 2 }, requestOf(world, 'a', 'withheld')))

  const askedPeers = new Set<string>()
  for (let interval = 0; interval < 3; interval++) {
    for (const from of ['a', 'b'])
      tell(world, from, 'c', { type: 'status', view: 0, changing: false, decided: 1, stable: 0 })
    world.fire('c', 'status')
    for (const { to, message } of world.underWay) if (message.type === 'fetch') askedPeers.add(to)
  }

  expect(askedPeers).toEqual(new Set(['a', 'b']))
})

test('a lagging replica asks other peers even if a faulty one sends it one decision per interval', () => {
  const world = pbftWorld('abcd')
  for (let i = 0; i < 20; i++) {
    propose(world, 'b', `request ${i}`)
    world.deliverAll(({ to }) => to !== 'd')
  }
  loseAll(world)

  // The faulty c passes on one decision in each of four status intervals.
  for (const entry of world.node('c').state.log.slice(0, 4)) {
    tell(world, 'c', 'd', { type: 'entries', entries: [entry] })
    for (const id of ['a', 'b', 'd']) world.fire(id, 'status')
    world.deliverAll(({ to }) => to !== 'c')
  }

  expect(world.node('d').status.decided).toBe(20)
})
