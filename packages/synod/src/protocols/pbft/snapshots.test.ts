import { expect, test } from 'vitest'
import { inFlight, loseAll, pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import {
  frequentSnapshots,
  stabilizeCheckpoint,
  twoDecidedWithoutD,
  writeSnapshot,
} from '../../../test/fixtures/pbft/snapshot-steps.ts'
import { decidedOf } from './state.ts'

// A replica that has written a snapshot sends the others an "attestation": its signature for that snapshot. It discards
// the requests that the snapshot covers only once two replicas (f + 1) have attested to it, and the checkpoint at the
// same sequence number is "stable", which means that a quorum has voted for it. `compacted` is the last sequence number
// that it has discarded.
//
// A checkpoint and a snapshot are due at every second sequence number. In `twoDecidedWithoutD`, all but d have decided
// two requests, and the checkpoint votes were lost. `stabilizeCheckpoint` repeats those votes. `writeSnapshot` tells a
// replica that its file is written, and delivers its attestation. Both leave out d.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. No time passes: `fire(id, 'status')` ends
// one of a replica's status intervals, at which it reports its progress and resends what may be lost.

test('requests are replaced by a snapshot once its checkpoint is stable', () => {
  const world = twoDecidedWithoutD()

  for (const id of 'ab') writeSnapshot(world, id, { index: 2 })
  expect(world.node('a').status).toMatchObject({ snapshot: undefined, compacted: 0, decided: 2 })

  stabilizeCheckpoint(world)
  expect(world.node('a').status).toMatchObject({ snapshot: { index: 2 }, compacted: 2, decided: 2 })
})

test('a snapshot that was interrupted by a crash is taken again', () => {
  const world = twoDecidedWithoutD()
  stabilizeCheckpoint(world)

  world.crash('a')
  world.start('a')
  for (const id of 'ab') writeSnapshot(world, id, { index: 2 })

  expect(world.node('a').status).toMatchObject({ snapshot: { index: 2 } })
})

test('a primary that restarts right after a checkpoint continues ordering', () => {
  const world = pbftWorld('abcd', frequentSnapshots)
  for (const text of ['x', 'y']) {
    propose(world, 'a', text)
    world.deliverAll()
  }
  expect(world.node('a').state).toMatchObject({ stable: { sequence: 2 }, slots: {} })

  world.crash('a')
  world.start('a')
  propose(world, 'b', 'z')
  // b has sent its request to the three other replicas.
  expect(inFlight(world, 'request')).toHaveLength(3)

  world.deliverAll()
  expect(world.ids.map((id) => decidedOf(world.node(id).state))).toEqual([3, 3, 3, 3])
})

test('a replica keeps its requests until it sees the stable checkpoint, even with enough attestations', () => {
  const world = twoDecidedWithoutD()
  // Only b and c learn that the checkpoint is stable.
  for (const id of 'abc') world.fire(id, 'status')
  world.deliverAll(({ to, message }) => 'bc'.includes(to) && message.type === 'checkpoint')
  loseAll(world)

  for (const id of 'abc') writeSnapshot(world, id, { index: 2 })

  expect(world.node('a').status.compacted).toBe(0)
  expect(world.node('b').status.compacted).toBe(2)
})

test('a snapshot is kept even if later ones became due while it was being written', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 8, snapshotInterval: 1 })
  for (const text of ['x', 'y', 'z']) {
    propose(world, 'a', text)
    world.deliverAll()
  }

  // Snapshots are now due at 1, 2 and 3. Two replicas, the f + 1 that must attest to it, finish writing the first.
  // They report that to their engines by calling `compact`.
  const { membership } = world.node('a').state
  const snapshot = { index: 1, term: 0, membership }
  const discardThrough = 1
  for (const id of 'ab') world.ask(id, (pbft) => pbft.compact(snapshot, discardThrough))
  world.deliverAll()

  expect(world.node('a').status).toMatchObject({ snapshot: { index: 1 }, compacted: 1, decided: 3 })
})
