import { expect, test } from 'vitest'
import { decodeUtf8 } from '../../core/index.ts'
import {
  inFlight,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import { passStatusIntervals, signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'

// In Synod's PBFT, each member is both a replica and a client: it signs requests for its own commands, and numbers
// them. These tests check the guarantees for clients (§4.1 of the PBFT paper), and how a member sends its requests.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text, number)` signs a
// member's request.

/** The text of each command that this replica has decided. Undefined stands for a request that had no effect. */
function executedTexts(world: PbftWorld, id: string): (string | undefined)[] {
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
  for (const [i, request] of [two, two, one, three].entries()) {
    const sequence = i + 1
    for (const id of ['b', 'c', 'd'])
      tell(world, 'a', id, signedPrePrepare(world, { by: 'a', view: 0, sequence }, request), request)
  }

  // Let the backups exchange and resend their messages until they have executed all four.
  for (let i = 0; i < 3; i++) {
    world.deliverAll()
    for (const id of ['b', 'c', 'd']) world.fire(id, 'status')
  }

  expect(executedTexts(world, 'b')).toEqual(['number 2', undefined, undefined, 'number 3'])
})

test('pitfall I20: no replica orders a forged request', () => {
  const world = pbftWorld('abcd')
  const genuine = requestOf(world, 'd', 'x')
  const forged = { ...genuine, command: requestOf(world, 'd', 'y').command }

  tell(world, 'c', 'a', forged)
  expect(inFlight(world, 'prePrepare')).toEqual([])

  tell(world, 'c', 'a', genuine)
  // One pre-prepare for each backup.
  expect(inFlight(world, 'prePrepare')).toHaveLength(3)
})

test('a member has one command in flight, and resends it unchanged', () => {
  const world = pbftWorld('abcd')
  expect(propose(world, 'd', 'x', 7)).toBe(true)
  expect(propose(world, 'd', 'y', 8)).toBe(false)
  const [first] = inFlight(world, 'request')

  loseAll(world)
  // A request is sent again after two status intervals, to each of the three peers.
  passStatusIntervals(world, 'd', 2)
  expect(inFlight(world, 'request')).toEqual([first, first, first])

  world.deliverAll()
  expect(executedTexts(world, 'd')).toEqual(['x'])
  expect(propose(world, 'd', 'y', 8)).toBe(true)
})

test('a command that is much smaller than the last one waits for more operations, as long as it grows', () => {
  const world = pbftWorld('abcd')
  const proposeBytes = (bytes: number): boolean => propose(world, 'd', 'x'.repeat(bytes))
  expect(proposeBytes(100)).toBe(true)
  world.deliverAll()

  // While the command grows, it is refused until it has three quarters of the previous one's size.
  expect(proposeBytes(10)).toBe(false)
  expect(proposeBytes(40)).toBe(false)
  expect(proposeBytes(75)).toBe(true)
  world.deliverAll()

  // A command that has stopped growing is accepted too.
  expect(proposeBytes(10)).toBe(false)
  expect(proposeBytes(10)).toBe(true)
  world.deliverAll()

  // A command of the same size as the last one does not wait, so a lone client is not delayed.
  expect(proposeBytes(10)).toBe(true)
})

test('the primary sends its own request with the pre-prepare', () => {
  const world = pbftWorld('abcd')

  propose(world, 'a', 'x')
  // Each backup gets a single message, a bundle of the two.
  expect(world.underWay).toMatchObject(['b', 'c', 'd'].map((to) => ({ to, message: { type: 'bundle' } })))

  world.deliverAll()
  expect(executedTexts(world, 'b')).toEqual(['x'])
})
