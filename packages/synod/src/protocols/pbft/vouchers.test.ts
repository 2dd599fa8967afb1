import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { propose, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { stabilizeCheckpoint, twoDecidedWithoutD, writeSnapshot } from '../../../test/fixtures/pbft/snapshot-steps.ts'
import { digestOfSnapshot } from './vouchers.ts'

// A snapshot is trusted only once f + 1 replicas, here two, have attested to it. A signed attestation is a `voucher`,
// and travels in a `vouch` message or with an `offer` of the snapshot. `compacted` is the last sequence number that a
// replica has discarded for a snapshot.
//
// A checkpoint and a snapshot are due at every second sequence number. In `twoDecidedWithoutD`, all but d have decided
// two requests, and the checkpoint votes were lost. `stabilizeCheckpoint` repeats those votes. `writeSnapshot` tells a
// replica that its file is written, and delivers its attestation. Both leave out d.
//
// The `world` has the four replicas a, b, c and d, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter. `tell(world, from, to, ...messages)` hands messages straight to a
// replica.

test('requests are kept until f + 1 replicas attest to the same snapshot', () => {
  const world = twoDecidedWithoutD()
  stabilizeCheckpoint(world)

  writeSnapshot(world, 'a', { index: 2 })
  // b's file has another digest.
  writeSnapshot(world, 'b', { index: 2, digest: '2'.repeat(64) })
  expect(world.node('a').status).toMatchObject({ snapshot: undefined, compacted: 0 })

  writeSnapshot(world, 'c', { index: 2 })
  // Now a and c agree, so a adopts its snapshot. Nobody attests to b's, so b keeps its requests.
  expect(world.node('a').state.snapshot?.vouchers).toMatchObject([{ signer: 'a' }, { signer: 'c' }])
  expect(world.node('b').status.compacted).toBe(0)
})

test('a replica that has lost the attestations gets them from one that adopted the snapshot', () => {
  const world = twoDecidedWithoutD()
  stabilizeCheckpoint(world)
  for (const id of 'ab') writeSnapshot(world, id, { index: 2 })

  world.crash('c')
  world.start('c')
  writeSnapshot(world, 'c', { index: 2 })

  expect(world.node('c').status.compacted).toBe(2)
})

test('one replica can prove a snapshot, even after a restart, but not with forged or duplicate attestations', () => {
  const world = twoDecidedWithoutD()
  stabilizeCheckpoint(world)
  for (const id of 'ab') writeSnapshot(world, id, { index: 2 })
  world.crash('a')
  world.start('a')
  const snapshot = present(world.node('a').state.snapshot, 'a has a snapshot')
  const voucher = present(snapshot.vouchers[0], 'the snapshot has attestations')

  /** a alone offers its snapshot to d, with these attestations. Returns whether d is then willing to download it. */
  const isBelieved = (vouchers: typeof snapshot.vouchers): boolean => {
    tell(world, 'a', 'd', { type: 'offer', snapshot: { ...snapshot, vouchers } })
    return world.node('d').expectsSnapshot(snapshot.id)
  }

  expect(isBelieved([voucher, voucher]), 'duplicate').toBe(false)
  expect(isBelieved([voucher, { ...voucher, signer: 'c' }]), 'forged').toBe(false)
  expect(isBelieved(snapshot.vouchers), 'genuine').toBe(true)
})

test('no attestation is sent before its checkpoint is stable', () => {
  const world = twoDecidedWithoutD()

  writeSnapshot(world, 'a', { index: 2 })

  // `taking` lists the snapshots that b has begun, each with the attestations that it has received.
  expect(world.node('b').state.taking[0]?.vouchers).toEqual({})
})

test('attestations for one snapshot are not valid for the next', () => {
  const world = twoDecidedWithoutD()
  stabilizeCheckpoint(world)
  for (const id of 'ab') writeSnapshot(world, id, { index: 2 })
  for (const text of ['z', 'w']) {
    propose(world, 'a', text)
    world.deliverAll(({ to }) => to !== 'd')
  }

  // The faulty d replays the attestations for the snapshot at 2 as if they were for the one at 4.
  const snapshot = present(world.node('a').state.snapshot, 'a has a snapshot')
  const digest = digestOfSnapshot(world.node('a'), snapshot)
  tell(world, 'd', 'a', { type: 'vouch', index: 4, digest, vouchers: snapshot.vouchers, asks: false })
  for (const id of 'ab') writeSnapshot(world, id, { index: 4 })

  // Had a kept the replayed attestations, they would have taken the place of the genuine ones.
  expect(world.node('a').status.compacted).toBe(4)
})
