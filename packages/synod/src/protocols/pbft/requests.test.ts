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

// In Synod's PBFT, each member is both a replica and a client: it signs requests for its own commands, and numbers
// them. These tests check the guarantees for clients, from §4.1 of the PBFT paper. No time passes: the tests deliver
// messages and fire timers by hand.
//
// - `pbftWorld('abcd')` creates four members. a is the primary, and the others are backups.
// - Messages stay in flight until `deliverAll` delivers those that match its filter, or `loseAll` drops them.
// - `tell(world, from, to, ...messages)` hands messages straight to a member.
// - `world.fire(id, 'status')` fires the periodic timer at which a member resends what is outstanding.
// - `propose(world, id, text, number?)` proposes a command, and returns whether the member has taken it.
// - `requestOf(world, id, text, number?)` only signs such a request.
// - `prePrepareOf(world, signer, view, sequence, request)` signs a pre-prepare, which gives the request its place in
//   the order.

/** A backup sends its prepare to all four members, including itself. */
const preparesOfOneBackup = 4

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

  // Let the backups exchange and resend their messages until they have executed all four.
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

  // b asks again at its next status interval.
  world.fire('b', 'status')
  expect(inFlight(world, 'fetchRequest')).toHaveLength(2)

  tell(world, 'c', 'b', x)
  expect(inFlight(world, 'prepare')).toHaveLength(preparesOfOneBackup)
})

test('a command that is much smaller than the last one waits for more operations, as long as it grows', () => {
  const world = pbftWorld('abcd')
  const proposeBytes = (bytes: number): boolean => propose(world, 'd', 'x'.repeat(bytes))
  expect(proposeBytes(100)).toBe(true)
  world.deliverAll()

  // While the command grows, it is refused until it has three quarters of the previous one's size.
  expect([proposeBytes(10), proposeBytes(40), proposeBytes(75)]).toEqual([false, false, true])
  world.deliverAll()

  // A command that has stopped growing is accepted too.
  expect([proposeBytes(10), proposeBytes(10)]).toEqual([false, true])
  world.deliverAll()

  // A command of the same size as the last one does not wait, so a lone client is not delayed.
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

  // Remove the learner. c notices that at its next execution.
  state.membership = membership
  propose(world, 'a', 'y')
  world.deliverAll()

  expect(state.waiting).toEqual({})
})
