import { expect, test } from 'vitest'
import { decodeUtf8 } from '../../core/index.ts'
import {
  inFlight,
  loseAll,
  pbftWorld,
  prePrepareOf,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { decidedOf } from './state.ts'

// §4.1: the guarantees that members get as clients. a is the primary. No time passes: the tests deliver messages and
// fire timers by hand.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.
// `prePrepareOf(world, signer, view, sequence, request)` signs a pre-prepare in the name of a faulty replica.
// The last argument of `propose` and `requestOf`, if it is a number, numbers the request among those of its member.

/** The text of each command that this replica has decided. Undefined stands for a request that had no effect. */
function executed(world: PbftWorld, id: string): (string | undefined)[] {
  return world.decided
    .filter((decision) => decision.id === id)
    .map(({ command }) => (command === undefined ? undefined : decodeUtf8(command.bytes)))
}

test('pitfall I19: a request is executed once if ordered twice, and not at all if ordered after a newer one', () => {
  const world = pbftWorld('abcd')
  const one = requestOf(world, 'd', 'number 1', 1)
  const two = requestOf(world, 'd', 'number 2', 2)
  const three = requestOf(world, 'd', 'number 3', 3)

  // The faulty primary orders them as 2, 2, 1, 3.
  for (const [i, request] of [two, two, one, three].entries())
    for (const id of ['b', 'c', 'd']) tell(world, 'a', id, prePrepareOf(world, 'a', 0, i + 1, request), request)
  for (let i = 0; i < 3; i++) {
    world.deliverAll()
    for (const id of ['b', 'c', 'd']) world.fire(id, 'status')
  }

  expect(executed(world, 'b')).toEqual(['number 2', undefined, undefined, 'number 3'])
})

test('pitfall I19: a backup forwards a waiting request before it suspects the primary', () => {
  const world = pbftWorld('abcd')
  tell(world, 'd', 'b', requestOf(world, 'd', 'x'))

  world.fire('b', 'status')
  expect(world.timers('b')).toEqual(['status'])

  world.fire('b', 'status')
  const forwardedTo = world.underWay.filter(({ message }) => message.type === 'request').map(({ to }) => to)
  expect(forwardedTo).toEqual(['a'])
  expect(world.timers('b')).toEqual(['status', 'viewChange'])
})

test('pitfall I20: no replica orders a forged request', () => {
  const world = pbftWorld('abcd')
  const genuine = requestOf(world, 'd', 'x')
  const forged = { ...genuine, command: requestOf(world, 'd', 'y').command }

  tell(world, 'c', 'a', forged)
  expect(inFlight(world, 'prePrepare')).toEqual([])

  tell(world, 'c', 'a', genuine)
  expect(inFlight(world, 'prePrepare')).toHaveLength(3)
})

test('a member has one command in flight, and resends it unchanged', () => {
  const world = pbftWorld('abcd')
  expect(propose(world, 'd', 'x', 7)).toBe(true)
  expect(propose(world, 'd', 'y', 8)).toBe(false)
  const [first] = inFlight(world, 'request')

  loseAll(world)
  // A request is sent again after two status intervals, to each of the three peers.
  for (let i = 0; i < 2; i++) world.fire('d', 'status')
  expect(inFlight(world, 'request')).toEqual([first, first, first])

  world.deliverAll()
  expect(executed(world, 'd')).toEqual(['x'])
  expect(propose(world, 'd', 'y', 8)).toBe(true)
})

test('a replica fetches a missing request instead of preparing it', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'd', 'x')

  tell(world, 'a', 'b', prePrepareOf(world, 'a', 0, 1, x))
  expect(inFlight(world, 'prepare')).toEqual([])
  expect(inFlight(world, 'fetchRequest')).toHaveLength(1)

  world.fire('b', 'status')
  expect(inFlight(world, 'fetchRequest')).toHaveLength(2)

  tell(world, 'c', 'b', x)
  expect(inFlight(world, 'prepare')).toHaveLength(4)
})

test('a command that is much smaller than the last one waits for more operations, as long as it grows', () => {
  const world = pbftWorld('abcd')
  const proposeBytes = (bytes: number): boolean => propose(world, 'd', 'x'.repeat(bytes))
  expect(proposeBytes(100)).toBe(true)
  world.deliverAll()

  // A growing command is accepted at three quarters of the previous size.
  expect([proposeBytes(10), proposeBytes(40), proposeBytes(75)]).toEqual([false, false, true])
  world.deliverAll()

  // A command that has stopped growing is accepted too.
  expect([proposeBytes(10), proposeBytes(10)]).toEqual([false, true])
  world.deliverAll()

  // A single client never waits.
  expect(proposeBytes(10)).toBe(true)
})

test('the primary sends its own request with the pre-prepare', () => {
  const world = pbftWorld('abcd')

  propose(world, 'a', 'x')
  expect(world.underWay.map(({ to, message }) => [to, message.type])).toEqual(
    ['b', 'c', 'd'].map((to) => [to, 'bundle']),
  )

  world.deliverAll()
  expect(executed(world, 'b')).toEqual(['x'])
})

test('a faulty member that sends its requests only to the primary does not delay other members', () => {
  const world = pbftWorld('abcd')

  for (const sequence of [1, 2, 3]) {
    tell(world, 'd', 'a', requestOf(world, 'd', 'x', sequence))
    propose(world, 'b', 'y')
    world.deliverAll(({ from, to }) => from !== 'd' && to !== 'd')
  }

  expect(['a', 'b', 'c'].map((id) => decidedOf(world.node(id).state))).toEqual([6, 6, 6])
})

test.each([
  { origin: 'x', is: 'was removed', prepares: 4 },
  // Every JavaScript object has a property of this name, which must not be mistaken for a former member's entry.
  { origin: 'constructor', is: 'was never a member', prepares: 0 },
])(
  'a request from a node that $is gets $prepares prepares from a backup that has to fetch it',
  ({ origin, prepares }) => {
    const world = pbftWorld('abcd')
    // Only a former member has a command number without being in the membership.
    world.node('c').state.lastExecuted['x'] = 0
    const request = { ...requestOf(world, origin, 'late'), signature: new Uint8Array(4) }

    // The request is ignored until a pre-prepare refers to it.
    tell(world, 'a', 'c', request)
    world.ask('c', ({ state }) => expect(state.waiting).toEqual({}))

    tell(world, 'a', 'c', prePrepareOf(world, 'a', 0, 1, request), request)
    expect(inFlight(world, 'prepare')).toHaveLength(prepares)
  },
)

test('a backup stops waiting for the request of a learner that was removed', () => {
  const world = pbftWorld('abcd')
  const { state } = world.node('c')
  const { membership } = state
  state.membership = { ...membership, learners: ['x'] }
  tell(world, 'x', 'c', requestOf(world, 'x', 'late'))
  expect(Object.keys(state.waiting)).toEqual(['x'])

  state.membership = membership
  propose(world, 'a', 'y')
  world.deliverAll()

  expect(state.waiting).toEqual({})
})
