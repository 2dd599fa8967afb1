import { expect, test } from 'vitest'
import {
  emptyViewChange,
  inFlight,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { View } from './messages.ts'
import { decidedOf } from './state.ts'

// §4.4 and §4.5.2: leaving a view. The timeout starts at 1,000 ms, b is the primary of view 1, and `resign` requests
// the next view. No time passes: the tests deliver messages and fire timers by hand.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
//
// `emptyViewChange(world, signer, view)` is a request for that view from a replica that has prepared nothing.

/** The duration of the replica's view-change timer, or undefined if it is not running. */
function timeoutOf(world: PbftWorld, id: string): number | undefined {
  return world.wait(id, 'viewChange')?.min
}

/** Lets two status intervals pass. A backup then starts its view-change timer if a client's request is waiting. */
function passTwoStatusIntervals(world: PbftWorld, id: string): void {
  for (let i = 0; i < 2; i++) world.fire(id, 'status')
}

test('pitfall I10: the timer starts when a quorum requests the view, and doubles with each view', () => {
  const world = pbftWorld('abcde')
  // With five replicas, a quorum is four: d itself and three others. No new-view message reaches d, so no view starts.
  const askFor = (view: View, ...ids: string[]): void => {
    for (const id of ids) tell(world, id, 'd', emptyViewChange(world, id, view))
  }

  world.ask('d', (pbft) => pbft.resign())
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
  world.ask('c', ({ state }) => (state.failedViews = 40))

  propose(world, 'c', 'x')
  passTwoStatusIntervals(world, 'c')

  expect(timeoutOf(world, 'c')).toBe(5000)
})

test('the timeout resets once an awaited request is executed', () => {
  const world = pbftWorld('abcd')
  world.ask('c', ({ state }) => (state.failedViews = 3))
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

  for (const id of ['b', 'c', 'd']) world.ask(id, (pbft) => pbft.timeout('viewChange'))
  world.deliverAll(({ to }) => to !== 'a')
  propose(world, 'd', 'y')
  world.deliverAll(({ to }) => to !== 'a')

  expect(['b', 'c', 'd'].map((id) => world.node(id).state)).toMatchObject(
    ['b', 'c', 'd'].map(() => ({ view: 1, changing: undefined, failedViews: 0 })),
  )
})

test('pitfalls I11 and I25: when f + 1 replicas request higher views, the others join the lowest of them', () => {
  const world = pbftWorld('abcd')

  tell(world, 'c', 'a', emptyViewChange(world, 'c', 9))
  expect(world.node('a').state.view).toBe(0)

  tell(world, 'd', 'a', emptyViewChange(world, 'd', 3))
  expect(world.node('a').state.view).toBe(3)
})

test('a faulty replica that requests view after view moves no other replica, and only one of its messages is stored', () => {
  const world = pbftWorld('abcd')

  for (let view = 1; view < 100; view++) tell(world, 'd', 'a', emptyViewChange(world, 'd', view))

  const { view, viewChanges } = world.node('a').state
  expect(view).toBe(0)
  expect(Object.keys(viewChanges)).toEqual(['d'])
})

// Goal: replicas that were partitioned at the wrong moment converge on one view.
// Method: c has requested view 1 and then view 2, but its first message was lost. a and b wait for view 1, which d will
// never request.
test('a request for a higher view counts toward starting the timer for a lower one', () => {
  const world = pbftWorld('abcd')
  world.crash('d')
  for (const id of ['a', 'b']) world.ask(id, (pbft) => pbft.resign())
  world.deliverAll(({ from, to }) => from !== 'c' && to !== 'c')
  loseAll(world)
  expect(timeoutOf(world, 'a')).toBe(undefined)

  tell(world, 'c', 'a', emptyViewChange(world, 'c', 2))
  expect(timeoutOf(world, 'a')).toBe(1000)
})

test('pitfall I12: a view-change message is resent until the view starts', () => {
  const world = pbftWorld('abcd')
  for (const id of ['b', 'c', 'd']) world.ask(id, (pbft) => pbft.resign())
  loseAll(world)

  for (const id of ['b', 'c', 'd']) world.fire(id, 'status')
  world.deliverAll()

  for (const id of world.ids) expect(world.node(id).state, id).toMatchObject({ view: 1, changing: undefined })
})

test('pitfall I13: a replica that has requested a new view takes no part in the old one', () => {
  const world = pbftWorld('abcd')
  world.ask('b', (pbft) => pbft.resign())

  propose(world, 'a', 'x')
  world.deliverAll(({ message }) => message.type !== 'viewChange')

  // The others do not need b, and b still learns their decisions.
  expect(world.decided.map(({ id }) => id).toSorted()).toEqual(['a', 'b', 'c', 'd'])
  expect(world.node('b').state.slots[1]?.accepted).toBe(undefined)
})

test('a view change continues after a restart, with the same message', () => {
  const world = pbftWorld('abcd')
  world.ask('c', (pbft) => pbft.resign())
  const [before] = inFlight(world, 'viewChange')
  loseAll(world)

  world.crash('c')
  world.start('c')
  world.fire('c', 'status')

  expect(inFlight(world, 'viewChange')[0]).toEqual(before)
})

test('a replica that lags behind f + 1 others does not suspect the primary', () => {
  const world = pbftWorld('abcd')
  tell(world, 'c', 'd', requestOf(world, 'c', 'x'))

  for (let i = 0; i < 3; i++) {
    for (const id of ['a', 'b'])
      tell(world, id, 'd', { type: 'status', view: 0, changing: false, decided: 5, stable: 0 })
    world.fire('d', 'status')
  }
  expect(world.timers('d')).toEqual(['status'])

  // In the next status interval, nobody claims to be ahead.
  world.fire('d', 'status')
  expect(world.timers('d')).toEqual(['status', 'viewChange'])
})

test("a faulty replica cannot request a view in the receiver's name", () => {
  const world = pbftWorld('abcd')
  const fromD = emptyViewChange(world, 'd', 1000)

  tell(world, 'd', 'b', { ...fromD, signer: 'b' }, fromD)

  expect(world.node('b').state.view).toBe(0)
})
