import { expect, test } from 'vitest'
import { RollCallWorld, roundLength } from '../../../test/fixtures/lock-step/roll-call.ts'

// Goal: in each round, a node receives exactly the messages sent to it in that round. Pitfalls J6 and J11: late
// messages are dropped, and a traitor cannot exhaust memory.
//
// Method: the nodes run a roll call of two rounds, with a manual clock. Each decides the list of the messages that it
// has received, in which `b1@2` would be b's message for round 1, received in round 2.

test('once one node starts, all run the rounds and decide after the last one', () => {
  const world = new RollCallWorld()
  world.startAgreement('a')

  world.deliverAll()
  world.endRound(1)
  expect(world.decisions()).toEqual([])

  world.deliverAll()
  world.endRound(2)
  expect(world.decisions()).toEqual(['a: b1@1 c1@1 b2@2 c2@2', 'b: a1@1 c1@1 a2@2 c2@2', 'c: a1@1 b1@1 a2@2 b2@2'])
})

test('a node starts the agreement only once', () => {
  const world = new RollCallWorld()

  expect(world.startAgreement('a')).toBe(true)
  expect(world.startAgreement('a')).toBe(false)
})

test('a node relays the start of an instance to nodes that missed it', () => {
  const world = new RollCallWorld()
  world.startAgreement('a')

  // a crashes while it sends: c receives nothing from it.
  for (const envelope of world.underWay.filter(({ to }) => to === 'c')) world.lose(envelope)
  world.deliverAll(({ message }) => message.type === 'begin')

  expect(world.node('c').state.round).toBe(1)
})

test('an early message waits for its round', () => {
  const world = new RollCallWorld(['a', 'b'])
  world.startAgreement('a')
  world.deliverAll()

  // a begins round 2, and its message arrives while b is still in round 1.
  world.now = roundLength
  world.fire('a', 'round')
  world.deliverAll()

  world.fire('b', 'round')
  world.deliverAll()
  world.endRound(2)

  expect(world.decisions()).toEqual(['a: b1@1 b2@2', 'b: a1@1 a2@2'])
})

test('a late message is dropped', () => {
  const world = new RollCallWorld(['a', 'b'])
  world.startAgreement('a')
  world.deliverAll(({ message }) => message.type === 'begin')

  world.endRound(1)
  // The first round's messages arrive only now, in the second round.
  world.deliverAll()
  world.endRound(2)

  expect(world.decisions()).toEqual(['a: b2@2', 'b: a2@2'])
})

test('a node buffers no more messages per sender and round than an honest node sends', () => {
  const world = new RollCallWorld()
  world.startAgreement('a')

  // b sends a message for each of 100 rounds, and c sends 100 messages for round 1.
  for (let round = 0; round < 100; round++)
    world.ask('a', (node) => node.receive({ type: 'said', instance: 'roll', round, message: 'x' }, 'b'))
  for (let i = 0; i < 100; i++)
    world.ask('a', (node) => node.receive({ type: 'said', instance: 'roll', round: 1, message: 'y' }, 'c'))

  // Only the rounds 1 and 2 exist, and each sender may send one message in each.
  expect(world.node('a').state.heard).toMatchObject([
    { round: 1, from: 'b' },
    { round: 2, from: 'b' },
    { round: 1, from: 'c' },
  ])
})

test('a message for another instance is ignored', () => {
  const world = new RollCallWorld()

  world.ask('a', (node) => node.receive({ type: 'begin', instance: 'other' }, 'b'))

  expect(world.node('a').state.round).toBe(0)
})
