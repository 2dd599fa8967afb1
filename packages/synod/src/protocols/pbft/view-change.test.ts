import { expect, test } from 'vitest'
import {
  emptyViewChange,
  inFlight,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'

// When a replica leaves its view, and what it does until the next one starts (§4.4 and §4.5.2 of the PBFT paper).
// Meanwhile, `state.view` is the view that it has requested, and `state.changing` is its view-change message.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text)` signs a member's
// request. `emptyViewChange(world, signer, view)` asks for a view, and reports nothing as prepared.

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

test('pitfall I12: a view-change message is resent until the view starts', () => {
  const world = pbftWorld('abcd')
  requestNextView(world, 'b', 'c', 'd')
  loseAll(world)

  for (const id of ['b', 'c', 'd']) world.fire(id, 'status')
  world.deliverAll()

  for (const id of world.ids) expect(world.node(id).state, id).toMatchObject({ view: 1, changing: undefined })
})

test('pitfall I13: a replica that has requested a new view takes no part in the old one', () => {
  const world = pbftWorld('abcd')
  requestNextView(world, 'b')

  propose(world, 'a', 'x')
  world.deliverAll(({ message }) => message.type !== 'viewChange')

  // The others do not need b. It learns their decision, but has not accepted the proposal for that slot.
  expect(world.decided.map(({ id }) => id).toSorted()).toEqual(['a', 'b', 'c', 'd'])
  expect(world.node('b').state.slots[1]?.accepted).toBe(undefined)
})

test('a view change continues after a restart, with the same message', () => {
  const world = pbftWorld('abcd')
  requestNextView(world, 'c')
  const [before] = inFlight(world, 'viewChange')
  expect(before).toBeDefined()
  loseAll(world)

  world.crash('c')
  world.start('c')
  world.fire('c', 'status')

  expect(inFlight(world, 'viewChange')[0]).toEqual(before)
})

test('a replica that lags behind f + 1 others does not suspect the primary', () => {
  const world = pbftWorld('abcd')
  tell(world, 'c', 'd', requestOf(world, 'c', 'x'))

  // d waits for x, but in each status interval, a and b report decisions that d lacks.
  for (let i = 0; i < 3; i++) {
    for (const id of ['a', 'b'])
      tell(world, id, 'd', { type: 'status', view: 0, changing: false, decided: 5, stable: 0 })
    world.fire('d', 'status')
  }
  // `timers` lists the running timers. A replica that suspects the primary would have started `viewChange`.
  expect(world.timers('d')).toEqual(['status'])

  // In the next status interval, nobody claims to be ahead.
  world.fire('d', 'status')
  expect(world.timers('d')).toEqual(['status', 'viewChange'])
})

test("a faulty replica cannot request a view in the receiver's name", () => {
  const world = pbftWorld('abcd')
  const fromD = emptyViewChange(world, 'd', 1000)

  // If the copy in b's name counted, b would see f + 1 requests, and join them.
  tell(world, 'd', 'b', { ...fromD, signer: 'b' }, fromD)

  expect(world.node('b').state.view).toBe(0)
})
