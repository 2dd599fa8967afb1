import { expect, test } from 'vitest'
import { passStatusIntervals } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { loseAll, pbftWorld, propose, requestOf, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'

// Goal: a backup gives the primary time in proportion to the largest request, but never unlimited time. Method: the
// tests fire the status timers of bare replicas, of which a is the primary. An interval stands for 100 ms.

/** A request of this size is allowed 10 intervals. */
const largeText = 'x'.repeat(625_000)

/** Returns the interval in which b starts its view-change timer, counted from 1. */
function intervalsUntilTimed(world: PbftWorld): number | undefined {
  for (let interval = 1; interval <= 300; interval++) {
    loseAll(world)
    world.fire('b', 'status')
    if (world.timers('b').includes('viewChange')) return interval
  }
  return undefined
}

test('the allowance for a request may exceed two view-change timeouts', () => {
  const world = pbftWorld('abcd', { viewChangeTimeout: 100, statusInterval: 20 })

  tell(world, 'd', 'b', requestOf(world, 'd', largeText))

  // The allowance of 1 s is 50 of these shorter intervals.
  expect(intervalsUntilTimed(world)).toBe(52)
})

test('a small request is not timed while a later, large one explains its delay', () => {
  const world = pbftWorld('abcd')
  tell(world, 'c', 'b', requestOf(world, 'c', 'small'))
  expect(intervalsUntilTimed(world)).toBe(2)

  tell(world, 'd', 'b', requestOf(world, 'd', largeText))
  world.fire('b', 'viewChange')

  expect(world.node('b').state.view).toBe(0)
  expect(intervalsUntilTimed(world)).toBe(10)
})

test('a faulty primary gains only the allowance for the largest request with a message that never ends', () => {
  const world = pbftWorld('abcd')
  world.node('b').env.arrivingBytes = () => 40 * 2 ** 20
  tell(world, 'c', 'b', requestOf(world, 'c', 'small'))

  // 15 MiB are allowed 252 intervals.
  expect(intervalsUntilTimed(world)).toBe(254)

  world.fire('b', 'viewChange')
  expect(world.node('b').state.view).toBe(1)
})

test('a replica tells its host for how long a large request may keep its peers silent', () => {
  const world = pbftWorld('abcd')
  expect(world.node('b').silenceAllowance()).toBe(0)

  tell(world, 'd', 'b', requestOf(world, 'd', largeText))

  expect(world.node('b').silenceAllowance()).toBe(1000)
})

test('the allowance runs out after the large request has been executed', () => {
  const world = pbftWorld('abcd')
  propose(world, 'd', largeText)
  world.deliverAll()

  passStatusIntervals(world, 'b', 9)
  const lastAllowance = world.node('b').state.sizeAllowance
  passStatusIntervals(world, 'b', 1)

  expect(lastAllowance).toBe(1)
  expect(world.node('b').state.sizeAllowance).toBeUndefined()
})
