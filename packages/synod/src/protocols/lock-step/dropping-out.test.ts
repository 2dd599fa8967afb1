import { expect, test } from 'vitest'
import { delayMax, RollCallWorld, roundLength } from '../../../test/fixtures/lock-step/roll-call.ts'

// A node that may have missed messages, because it restarted or its timer was late, drops out of the agreement and
// stays in round 0. A node that has already decided keeps its decision.
//
// The nodes run a roll call of two rounds, with a manual clock. Each decides the list of the messages that it has
// received, in which `b1@1` is b's message for round 1, received in round 1.

test('a node reports its decision again after a restart', () => {
  const world = new RollCallWorld(['a', 'b'])
  world.startAgreement('a')
  for (const round of [1, 2]) {
    world.deliverAll()
    world.endRound(round)
  }

  world.crash('a')
  world.start('a')

  expect(world.decisions()).toEqual(['a: b1@1 b2@2', 'b: a1@1 a2@2', 'a: b1@1 b2@2'])
  expect(world.underWay).toEqual([])
})

test('a node that is restarted during the rounds no longer participates', () => {
  const world = new RollCallWorld()
  world.startAgreement('a')

  world.crash('a')
  world.start('a')
  const hasStartedAgain = world.startAgreement('a')
  world.deliverAll()

  expect(hasStartedAgain).toBe(false)
  expect(world.node('a').state.round).toBe(0)
  expect(world.decisions()).toEqual([])
  expect(world.timers('a')).toEqual([])
})

test('a node withdraws if its own timer exceeds the delay bound', () => {
  const world = new RollCallWorld()
  world.startAgreement('a')
  world.deliverAll()

  world.now = roundLength + delayMax + 1
  world.fire('a', 'round')

  expect(world.underWay).toEqual([])
  expect(world.timers('a')).toEqual([])
})
