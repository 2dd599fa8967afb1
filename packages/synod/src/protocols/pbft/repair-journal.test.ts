import { expect, test } from 'vitest'
import { loseRecords, shortWindow } from '../../../test/fixtures/pbft/lost-records.ts'
import { pbftWorld, propose, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Durable, Snapshot } from './messages.ts'
import { decidedOf, executedOf, initialState } from './state.ts'

// A replica whose journal has a gap _repairs_ itself: it discards its state, gets the requests from its peers and
// executes them again. It does not vote meanwhile. These tests check what it takes from the records after the gap.
//
// Each segment of a journal begins with a _head_, a record that sums up the replica's state. `checkpoint()` returns it.
// To execute the requests from the first one, a replica needs the cluster's initial membership, `state.first`.
//
// `pbftWorld` creates a replica for each letter, and `shortWindow` makes them agree on their state every two requests.
// Messages stay in flight until `deliverAll`, except those that `tell(world, from, to, ...messages)` hands over.
// `fire(id, 'status')` makes a replica report its progress, so that its peers send what it lacks.

/** Restarts d as if its journal had a gap, followed by this one record. */
function restartDWithRecordAfterGap(world: PbftWorld, record: Durable): void {
  world.ask('d', (pbft) => {
    pbft.lost()
    pbft.restore(record)
    pbft.start()
  })
}

test('a repair trusts the newest voters on disk, even after the gap, and rejects snapshots from earlier ones', () => {
  const world = pbftWorld('abcde', shortWindow)
  // A snapshot at index 8. `configuration` counts the membership changes before it.
  const snapshotOf = (voters: string, configuration: number): Snapshot => {
    const executed = { ...executedOf(initialState(voters.split(''))), configuration }
    return { id: { index: 8, term: 0, membership: executed.membership }, executed, vouchers: [] }
  }
  const beforeRemoval = snapshotOf('abcde', 0)
  const afterRemoval = snapshotOf('abcd', 1)

  // The only record after the gap is a snapshot from after e's removal. It tells d that the voters are a, b, c and d.
  restartDWithRecordAfterGap(world, { type: 'snapshot', snapshot: afterRemoval, through: 8 })

  // Each letter of `from` is a replica that offers the snapshot to d. It offers twice, because d first needs offers
  // from f + 1 = 2 voters to trust the snapshot, and installs it only at a further offer.
  const decidedAfterOffers = (snapshot: Snapshot, from: string): number => {
    for (const id of from) tell(world, id, 'd', { type: 'offer', snapshot }, { type: 'offer', snapshot })
    return world.node('d').status.decided
  }

  // A snapshot from the earlier configuration is rejected, although two voters offer it.
  expect(decidedAfterOffers(beforeRemoval, 'ab')).toBe(0)
  // The offers of a and e are not enough for the newer snapshot, because e was removed. With that of b, they are.
  expect(decidedAfterOffers(afterRemoval, 'ae')).toBe(0)
  expect(decidedAfterOffers(afterRemoval, 'b')).toBe(8)
})

test('a repair takes the initial membership from a segment head after the gap, and replays from the first request', () => {
  const world = pbftWorld('abcd', shortWindow)
  world.node('d').state.first = initialState(world.ids).membership
  propose(world, 'b', 'x')
  world.deliverAll()
  const head = world.node('d').checkpoint()

  // d forgets even the initial membership, so only the head has it.
  world.node('d').state.first = undefined
  restartDWithRecordAfterGap(world, head)

  // The replicas exchange their status, from which d catches up.
  for (const id of world.ids) world.fire(id, 'status')
  world.deliverAll()
  world.fire('d', 'status')
  world.deliverAll()

  // d has executed x again, which it could not have done without the initial membership.
  expect(world.node('d').status).toMatchObject({ decided: 1, repairing: true })
})

test('a repair uses the newest peer addresses on disk until execution has caught up with them', () => {
  const world = pbftWorld('abcd', shortWindow)
  const { state } = world.node('d')
  state.first = initialState(world.ids).membership
  // b publishes a new address, in its request number 1.
  world.ask('b', (pbft) => pbft.publishContact('moved', 1))
  world.deliverAll()
  const head = world.node('d').checkpoint()

  // d forgets b's new address, so only the head has it.
  state.membership = initialState(world.ids).membership
  restartDWithRecordAfterGap(world, head)

  const contactOfB = (): string | undefined => world.node('d').status.membership.contacts['b']
  // d has not executed b's request again yet, but already uses the address.
  expect(decidedOf(state)).toBe(0)
  expect(contactOfB()).toBe('moved')

  // Once d has executed a later change of address, that one replaces the address from the head.
  world.ask('b', (pbft) => pbft.publishContact('moved again', 2))
  // d knows that it has caught up once it executes a request that it has signed since the loss.
  propose(world, 'd', '')
  for (let round = 0; round < 3; round++) {
    for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }

  // The repair is still in progress, so the new address does not come from its end.
  expect(world.node('d').status.repairing).toBe(true)
  expect(contactOfB()).toBe('moved again')
})

test('a segment that starts during a repair records the repair', () => {
  const world = pbftWorld('abcd', shortWindow)
  loseRecords(world, 'd')

  const head = world.node('d').checkpoint()
  // Replay only this head, into a replica that knows nothing.
  const reader = pbftWorld('abcd', shortWindow).node('d')
  reader.state = initialState([])
  reader.restore(head)

  expect(reader.status).toMatchObject({ repairing: true, unrepairable: false })
})
