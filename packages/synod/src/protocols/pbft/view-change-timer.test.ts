import { expect, test } from 'vitest'
import {
  emptyViewChange,
  loseAll,
  pbftWorld,
  propose,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import type { View } from './messages.ts'
import { decidedOf } from './state.ts'

// When the view-change timer starts, and how long it runs (§4.5.2 of the PBFT paper). The timeout starts at 1,000 ms,
// and doubles with each view that fails (`state.failedViews`). b is the primary of view 1.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `emptyViewChange(world, signer, view)` asks for a
// view, and reports nothing as prepared.

/** The duration of the replica's view-change timer, or undefined if it is not running. */
function timeoutOf(world: PbftWorld, id: string): number | undefined {
  return world.wait(id, 'viewChange')?.min
}

/** Lets two status intervals pass. A backup then starts its view-change timer if a client's request is waiting. */
function passTwoStatusIntervals(world: PbftWorld, id: string): void {
  world.fire(id, 'status')
  world.fire(id, 'status')
}

test('pitfall I10: the timer starts when a quorum requests the view, and doubles with each view', () => {
  const world = pbftWorld('abcde')
  // With five replicas, a quorum is four: d itself and three others. No new-view message reaches d, so no view starts.
  const askFor = (view: View, ...ids: string[]): void => {
    for (const id of ids) tell(world, id, 'd', emptyViewChange(world, id, view))
  }

  requestNextView(world, 'd')
  world.deliverAll(({ from, to }) => from === 'd' && to === 'd')
  askFor(1, 'a', 'b')
  expect(timeoutOf(world, 'd')).toBe(undefined)
  askFor(1, 'c')
  expect(timeoutOf(world, 'd')).toBe(1000)

  // View 1 does not start in time, so d requests view 2.
  world.fire('d', 'viewChange')
  world.deliverAll(({ from, to }) => from === 'd' && to === 'd')
  expect(world.node('d').state.view).toBe(2)
  askFor(2, 'a', 'b')
  expect(timeoutOf(world, 'd')).toBe(undefined)
  askFor(2, 'c')
  expect(timeoutOf(world, 'd')).toBe(2000)
})

test('the timeout doubles up to its limit', () => {
  const world = pbftWorld('abcd', { viewChangeTimeoutMax: 5000 })
  // Each failed view doubles the timeout.
  world.node('c').state.failedViews = 40

  propose(world, 'c', 'x')
  passTwoStatusIntervals(world, 'c')

  expect(timeoutOf(world, 'c')).toBe(5000)
})

test('the timeout resets once an awaited request is executed', () => {
  const world = pbftWorld('abcd')
  world.node('c').state.failedViews = 3
  const timeoutForLostRequest = (text: string): number | undefined => {
    propose(world, 'c', text)
    loseAll(world)
    passTwoStatusIntervals(world, 'c')
    return timeoutOf(world, 'c')
  }

  // Three failed views have doubled the timeout three times.
  expect(timeoutForLostRequest('x')).toBe(8000)

  // c has resent its request meanwhile, and this time the request arrives.
  world.deliverAll()
  expect(decidedOf(world.node('c').state)).toBe(1)
  expect(timeoutOf(world, 'c')).toBe(undefined)

  expect(timeoutForLostRequest('y')).toBe(1000)
})

test('the timeout resets if the new primary makes progress immediately', () => {
  const world = pbftWorld('abcd')
  propose(world, 'c', 'x')
  loseAll(world)

  // The backups give up on a, which hears nothing from now on. b starts view 1, and orders a new request.
  for (const id of ['b', 'c', 'd']) world.ask(id, (pbft) => pbft.timeout('viewChange'))
  world.deliverAll(({ to }) => to !== 'a')
  propose(world, 'd', 'y')
  world.deliverAll(({ to }) => to !== 'a')

  // The view change is over (`changing` is unset), and with no failed view, the timeout is back at its start.
  for (const id of ['b', 'c', 'd'])
    expect(world.node(id).state, id).toMatchObject({ view: 1, changing: undefined, failedViews: 0 })
})

// Goal: replicas that were partitioned at the wrong moment converge on one view.
// Method: c has requested view 1 and then view 2, but its first message was lost. a and b wait for view 1, which d will
// never request.
test('a request for a higher view counts toward starting the timer for a lower one', () => {
  const world = pbftWorld('abcd')
  world.crash('d')
  requestNextView(world, 'a', 'b')
  world.deliverAll(({ from, to }) => from !== 'c' && to !== 'c')
  loseAll(world)
  expect(timeoutOf(world, 'a')).toBe(undefined)

  // a has only two requests for view 1, and a quorum is three. c's request for view 2 counts as the third.
  tell(world, 'c', 'a', emptyViewChange(world, 'c', 2))
  expect(timeoutOf(world, 'a')).toBe(1000)
})
