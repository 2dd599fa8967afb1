import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { inFlight, loseAll, pbftWorld, propose, tell, type PbftWorld } from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Offer } from './messages.ts'
import { decidedOf, executedOf } from './state.ts'
import { digestOfSnapshot } from './vouchers.ts'

// A replica may discard requests once a snapshot replaces them, but not too early. Two things must come first:
//
// - The _checkpoint_ at the snapshot's sequence number is _stable_, which means that a quorum has voted for it.
// - f + 1 replicas, here two, have attested to the same snapshot. In the code, a signed attestation is a `voucher`, and
//   is sent in a `vouch` message.
//
// `compacted` is the last sequence number that a replica has discarded. A replica that is behind gets an `offer`, which
// describes a snapshot and carries its attestations. In these tests, a checkpoint and a snapshot are due at every
// second sequence number.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

const options = { checkpointInterval: 2, window: 8, snapshotInterval: 2 }

/** All but d have decided two requests. No checkpoint is stable, because the votes were lost. */
function withoutCheckpoint(): PbftWorld {
  const world = pbftWorld('abcd', options)
  for (const text of ['x', 'y']) {
    propose(world, 'a', text)
    world.deliverAll(({ to, message }) => to !== 'd' && message.type !== 'checkpoint')
  }
  loseAll(world)
  return world
}

/**
 * Tells a replica that its snapshot at `index` is written, and delivers the attestations to all but d. `digest` stands
 * for the file's content.
 */
function writeSnapshot(world: PbftWorld, id: string, index: number, digest = '1'.repeat(64)): void {
  const { membership } = world.node(id).state
  const discardThrough = index
  world.ask(id, (pbft) => pbft.compact({ index, term: 0, membership, digest }, discardThrough))
  world.deliverAll(({ to, message }) => to !== 'd' && message.type === 'vouch')
}

/** Lets a, b and c resend their checkpoint votes, which makes the checkpoint stable, and then their attestations. */
function repeatCheckpointVotes(world: PbftWorld): void {
  for (const type of ['checkpoint', 'vouch']) {
    for (const id of ['a', 'b', 'c']) world.fire(id, 'status')
    world.deliverAll(({ to, message }) => to !== 'd' && message.type === type)
  }
  loseAll(world)
}

test('requests are replaced by a snapshot once its checkpoint is stable', () => {
  const world = withoutCheckpoint()

  for (const id of 'ab') writeSnapshot(world, id, 2)
  expect(world.node('a').status).toMatchObject({ snapshot: undefined, compacted: 0, decided: 2 })

  repeatCheckpointVotes(world)
  expect(world.node('a').status).toMatchObject({ snapshot: { index: 2 }, compacted: 2, decided: 2 })
})

test('a replica does not install a snapshot beyond its stable checkpoint, which would discard its certificates', () => {
  const world = withoutCheckpoint()
  for (const id of ['a', 'b', 'c']) writeSnapshot(world, id, 2)
  repeatCheckpointVotes(world)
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
  const world = withoutCheckpoint()
  for (const id of ['a', 'b', 'c']) writeSnapshot(world, id, 2)
  repeatCheckpointVotes(world)
  const { snapshot, stable } = world.node('b').state
  if (snapshot === undefined) throw new Error('b must have a snapshot')

  // The primary crashes, and d begins a view change with `resign`.
  world.crash('a')
  world.ask('d', (pbft) => pbft.resign())

  // b's first offer confirms the snapshot, through its attestations, and the second installs it.
  const offer: Offer = { type: 'offer', snapshot }
  tell(world, 'b', 'd', { type: 'stabilized', stable }, offer, offer)
  expect(world.node('d').status).toMatchObject({ decided: 2, leader: undefined, term: 1 })

  // With c's request, the view change can complete.
  world.ask('c', (pbft) => pbft.resign())
  propose(world, 'd', 'z')
  world.deliverAll()
  expect(['b', 'c', 'd'].map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3])
})

test('a snapshot that was interrupted by a crash is taken again', () => {
  const world = withoutCheckpoint()
  repeatCheckpointVotes(world)

  world.crash('a')
  world.start('a')
  for (const id of 'ab') writeSnapshot(world, id, 2)

  expect(world.node('a').status).toMatchObject({ snapshot: { index: 2 } })
})

test('a primary that restarts right after a checkpoint continues ordering', () => {
  const world = pbftWorld('abcd', options)
  for (const text of ['x', 'y']) {
    propose(world, 'a', text)
    world.deliverAll()
  }
  expect(world.node('a').state).toMatchObject({ stable: { sequence: 2 }, slots: {} })

  world.crash('a')
  world.start('a')
  propose(world, 'b', 'z')
  expect(inFlight(world, 'request')).toHaveLength(3)

  world.deliverAll()
  expect(world.ids.map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3, 3])
})

test('an offer from a voter that has since been removed does not count toward a snapshot', () => {
  const world = pbftWorld('abcde', options)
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

test('requests are kept until f + 1 replicas attest to the same snapshot', () => {
  const world = withoutCheckpoint()
  repeatCheckpointVotes(world)

  writeSnapshot(world, 'a', 2)
  // b's file has another digest.
  writeSnapshot(world, 'b', 2, '2'.repeat(64))
  expect(world.node('a').status).toMatchObject({ snapshot: undefined, compacted: 0 })

  writeSnapshot(world, 'c', 2)
  expect(world.node('a').state.snapshot?.vouchers).toMatchObject([{ signer: 'a' }, { signer: 'c' }])
  expect(world.node('b').status.compacted).toBe(0)
})

test('a replica that has lost the attestations gets them from one that adopted the snapshot', () => {
  const world = withoutCheckpoint()
  repeatCheckpointVotes(world)
  for (const id of 'ab') writeSnapshot(world, id, 2)

  world.crash('c')
  world.start('c')
  writeSnapshot(world, 'c', 2)

  expect(world.node('c').status.compacted).toBe(2)
})

test('one replica can prove a snapshot, even after a restart, but not with forged or duplicate attestations', () => {
  const world = withoutCheckpoint()
  repeatCheckpointVotes(world)
  for (const id of 'ab') writeSnapshot(world, id, 2)
  world.crash('a')
  world.start('a')
  const snapshot = present(world.node('a').state.snapshot, 'a has a snapshot')
  const voucher = present(snapshot.vouchers[0], 'the snapshot has attestations')

  const isBelieved = (vouchers: typeof snapshot.vouchers): boolean => {
    tell(world, 'a', 'd', { type: 'offer', snapshot: { ...snapshot, vouchers } })
    return world.node('d').expectsSnapshot(snapshot.id)
  }

  expect(isBelieved([voucher, voucher]), 'duplicate').toBe(false)
  expect(isBelieved([voucher, { ...voucher, signer: 'c' }]), 'forged').toBe(false)
  expect(isBelieved(snapshot.vouchers), 'genuine').toBe(true)
})

test('no attestation is sent before its checkpoint is stable', () => {
  const world = withoutCheckpoint()

  writeSnapshot(world, 'a', 2)

  // `taking` lists the snapshots that b has begun, each with the attestations that it has received.
  expect(world.node('b').state.taking[0]?.vouchers).toEqual({})
})

test('attestations for one snapshot are not valid for the next', () => {
  const world = withoutCheckpoint()
  repeatCheckpointVotes(world)
  for (const id of 'ab') writeSnapshot(world, id, 2)
  for (const text of ['z', 'w']) {
    propose(world, 'a', text)
    world.deliverAll(({ to }) => to !== 'd')
  }

  // The faulty d replays the attestations for the snapshot at 2 as if they were for the one at 4.
  const snapshot = present(world.node('a').state.snapshot, 'a has a snapshot')
  const digest = digestOfSnapshot(world.node('a'), snapshot)
  tell(world, 'd', 'a', { type: 'vouch', index: 4, digest, vouchers: snapshot.vouchers, asks: false })
  for (const id of 'ab') writeSnapshot(world, id, 4)

  // Had a kept the replayed attestations, they would have taken the place of the genuine ones.
  expect(world.node('a').status.compacted).toBe(4)
})

test('a replica keeps its requests until it sees the stable checkpoint, even with enough attestations', () => {
  const world = withoutCheckpoint()
  // Only b and c learn that the checkpoint is stable.
  for (const id of 'abc') world.fire(id, 'status')
  world.deliverAll(({ to, message }) => 'bc'.includes(to) && message.type === 'checkpoint')
  loseAll(world)

  for (const id of 'abc') writeSnapshot(world, id, 2)

  expect(world.node('a').status.compacted).toBe(0)
  expect(world.node('b').status.compacted).toBe(2)
})
