import { expect, test } from 'vitest'
import { pbftWorld, propose, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import {
  frequentSnapshots,
  stabilizeCheckpoint,
  twoDecidedWithoutD,
  writeSnapshot,
} from '../../../test/fixtures/pbft/snapshot-steps.ts'
import type { Offer } from './messages.ts'
import { decidedOf, executedOf } from './state.ts'

// When a lagging replica installs a snapshot. A peer's `offer` describes the snapshot, and carries the signatures
// (`vouchers`) of replicas that attest to it. A checkpoint is "stable" once a quorum has voted for it.
//
// A checkpoint and a snapshot are due at every second sequence number. In `twoDecidedWithoutD`, all but d have decided
// two requests, and the checkpoint votes were lost. `stabilizeCheckpoint` repeats those votes. `writeSnapshot` tells a
// replica that its file is written, and delivers its attestation. Both leave out d.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter. `tell(world, from, to, ...messages)` hands messages straight to a
// replica.

test('a replica does not install a snapshot beyond its stable checkpoint, which would discard its certificates', () => {
  const world = twoDecidedWithoutD()
  for (const id of ['a', 'b', 'c']) writeSnapshot(world, id, { index: 2 })
  stabilizeCheckpoint(world)
  const { snapshot, stable } = world.node('a').state
  if (snapshot === undefined) throw new Error('a must have a snapshot')
  const offer: Offer = { type: 'offer', snapshot }

  for (const from of ['a', 'b', 'c']) tell(world, from, 'd', offer)
  expect(decidedOf(world.node('d').state)).toBe(0)

  // `stabilized` proves to d that the checkpoint is stable.
  tell(world, 'a', 'd', { type: 'stabilized', stable }, offer)
  expect(decidedOf(world.node('d').state)).toBe(2)
})

test('a view change continues after a snapshot is installed during it', () => {
  const world = twoDecidedWithoutD()
  for (const id of ['a', 'b', 'c']) writeSnapshot(world, id, { index: 2 })
  stabilizeCheckpoint(world)
  const { snapshot, stable } = world.node('b').state
  if (snapshot === undefined) throw new Error('b must have a snapshot')

  // The primary crashes, and d begins a view change.
  world.crash('a')
  requestNextView(world, 'd')

  // b's first offer confirms the snapshot, through its attestations, and the second installs it.
  const offer: Offer = { type: 'offer', snapshot }
  tell(world, 'b', 'd', { type: 'stabilized', stable }, offer, offer)
  expect(world.node('d').status).toMatchObject({ decided: 2, leader: undefined, term: 1 })

  // With c's request, the view change can complete.
  requestNextView(world, 'c')
  propose(world, 'd', 'z')
  world.deliverAll()
  expect(['b', 'c', 'd'].map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3])
})

test('an offer from a voter that has since been removed does not count toward a snapshot', () => {
  const world = pbftWorld('abcde', frequentSnapshots)
  const { state } = world.node('a')
  const id = { index: 1000, term: 0, membership: state.membership, digest: '1'.repeat(64) }
  const offer: Offer = { type: 'offer', snapshot: { id, executed: executedOf(state), vouchers: [] } }

  // These offers carry no attestations, so it takes offers from two current voters before a expects the snapshot. e
  // makes its offer, and is then removed.
  tell(world, 'e', 'a', offer)
  state.replicas = ['a', 'b', 'c', 'd']
  tell(world, 'd', 'a', offer)
  expect(world.node('a').expectsSnapshot(id)).toBe(false)

  tell(world, 'c', 'a', offer)
  expect(world.node('a').expectsSnapshot(id)).toBe(true)

  // A different term would mean a different file.
  expect(world.node('a').expectsSnapshot({ ...id, term: 1 })).toBe(false)
})
