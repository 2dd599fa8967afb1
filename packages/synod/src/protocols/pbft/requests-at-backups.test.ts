import { expect, test } from 'vitest'
import { inFlight, pbftWorld, propose, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'

// What a backup does with a request that the primary lacks, that it lacks itself, or whose sender is no longer a
// member. `state.waiting` holds each member's request that has not been executed yet.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter. `tell(world, from, to, ...messages)` hands messages straight to a
// replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals, at which it reports its
// progress and resends what may be lost. `requestOf(world, member, text, number)` signs a member's request.

/** A backup sends its prepare to all four members, including itself. */
const preparesOfOneBackup = 4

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

test('a replica fetches a missing request instead of preparing it', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'd', 'x')

  tell(world, 'a', 'b', signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, x))
  expect(inFlight(world, 'prepare')).toEqual([])
  expect(inFlight(world, 'fetchRequest')).toHaveLength(1)

  // b asks again at its next status interval.
  world.fire('b', 'status')
  expect(inFlight(world, 'fetchRequest')).toHaveLength(2)

  tell(world, 'c', 'b', x)
  expect(inFlight(world, 'prepare')).toHaveLength(preparesOfOneBackup)
})

test('a faulty member that sends its requests only to the primary does not delay other members', () => {
  const world = pbftWorld('abcd')

  for (const sequence of [1, 2, 3]) {
    tell(world, 'd', 'a', requestOf(world, 'd', 'x', sequence))
    propose(world, 'b', 'y')
    world.deliverAll(({ from, to }) => from !== 'd' && to !== 'd')
  }

  // d's three requests and b's three are all decided.
  expect(['a', 'b', 'c'].map((id) => decidedOf(world.node(id).state))).toEqual([6, 6, 6])
})

test.each([
  { origin: 'x', is: 'was removed', prepares: preparesOfOneBackup },
  // Every JavaScript object has a property of this name, which must not be mistaken for a former member's entry.
  { origin: 'constructor', is: 'was never a member', prepares: 0 },
])(
  'a request from a node that $is gets $prepares prepares from a backup that has to fetch it',
  ({ origin, prepares }) => {
    const world = pbftWorld('abcd')
    // Make x a former member: it has a last executed request, but is not in the membership.
    world.node('c').state.lastExecuted['x'] = 0
    // The signature is invalid. A former member's is not checked, because its key may be gone.
    const request = { ...requestOf(world, origin, 'late'), signature: new Uint8Array(4) }

    // The request is ignored until a pre-prepare refers to it.
    tell(world, 'a', 'c', request)
    expect(world.node('c').state.waiting).toEqual({})

    tell(world, 'a', 'c', signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, request), request)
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

  // Remove the learner. c notices that at its next execution.
  state.membership = membership
  propose(world, 'a', 'y')
  world.deliverAll()

  expect(state.waiting).toEqual({})
})
