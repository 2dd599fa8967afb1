import { expect, test } from 'vitest'
import { present, sha256 } from '../../core/index.ts'
import {
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Checkpoint } from './messages.ts'
import type { PbftOptions } from './options.ts'
import { decidedOf } from './state.ts'
import { checkpointStatement, stateDigest } from './statements.ts'

// §4.3, and how a lagging replica catches up. No time passes: the tests deliver messages and fire timers by hand.
//
// `pbftWorld('abcd')` creates four replicas, of which a is the first primary. Their messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, message)` hands a
// message straight to a replica, and `world.fire(id, timer)` expires one of its timers.

/** A vote for a checkpoint, signed by `id`. The empty string is the cluster's default name. */
function checkpointVote(world: PbftWorld, id: string, sequence: number, digest: string): Checkpoint {
  const signature = keyOf(world, id).env.sign(checkpointStatement('', { sequence, digest }))
  return { type: 'checkpoint', sequence, digest, signature }
}

test('pitfall I16: a checkpoint is stable once a quorum sends the same digest, and a wrong digest has no effect', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 2 })
  propose(world, 'a', 'x')
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  const { digest } = present(inFlight(world, 'checkpoint')[0], 'a replica has voted for the checkpoint')
  loseAll(world)

  // One wrong and two correct votes are not enough.
  const wrongDigest = 'f'.repeat(64)
  tell(world, 'd', 'a', checkpointVote(world, 'd', 1, wrongDigest))
  for (const id of ['a', 'b']) tell(world, id, 'a', checkpointVote(world, id, 1, digest))
  expect(world.node('a').state.stable.sequence).toBe(0)

  tell(world, 'c', 'a', checkpointVote(world, 'c', 1, digest))
  expect(world.node('a').state.stable).toMatchObject({ sequence: 1, digest })
  expect(world.node('a').state.slots).toEqual({})
})

test('pitfall I28: equal states have equal digests, regardless of insertion order', () => {
  const env = { digest: sha256 }
  const digest = (lastExecuted: Record<string, number>): string =>
    stateDigest(env, 5, { history: 'a'.repeat(64), lastExecuted })

  expect(digest({ a: 1, b: 2 })).toBe(digest({ b: 2, a: 1 }))
  expect(digest({ a: 1, b: 2 })).not.toBe(digest({ a: 2, b: 1 }))
})

/** All but d have decided x, y and z. */
function aheadOfD(options: Partial<PbftOptions> = {}): PbftWorld {
  const world = pbftWorld('abcd', options)
  for (const text of ['x', 'y', 'z']) {
    propose(world, 'a', text)
    world.deliverAll(({ to }) => to !== 'd')
  }
  loseAll(world)
  return world
}

/** a, b and c tell d that they have decided three requests. */
function reportProgressToD(world: PbftWorld): void {
  for (const id of ['a', 'b', 'c'])
    tell(world, id, 'd', { type: 'status', view: 0, changing: false, decided: 3, stable: 0 })
}

test('pitfall I29: forged decisions are rejected, and the next replica is asked', () => {
  const world = aheadOfD()
  tell(world, 'd', 'a', { type: 'fetch', after: 0 })
  const { entries } = present(inFlight(world, 'entries')[0], 'a responds')
  loseAll(world)
  expect(entries).toHaveLength(3)

  // c sends the genuine certificates with another request, and then with another sequence number.
  const otherRequest = requestOf(world, 'a', 'a lie')
  const withOtherRequest = entries.map((entry) => ({ ...entry, request: otherRequest }))
  const renumbered = entries
    .slice(1)
    .map(({ request, certificate }) => ({ request, certificate: { ...certificate, sequence: 1 } }))
  tell(world, 'c', 'd', { type: 'entries', entries: withOtherRequest })
  tell(world, 'c', 'd', { type: 'entries', entries: renumbered })
  expect(decidedOf(world.node('d').state)).toBe(0)

  // In three status intervals, d asks each of its peers.
  for (let interval = 0; interval < 3; interval++) {
    reportProgressToD(world)
    world.fire('d', 'status')
  }
  const askedPeers = world.underWay.filter(({ message }) => message.type === 'fetch').map(({ to }) => to)
  expect(new Set(askedPeers).size).toBe(3)

  world.deliverAll()
  expect(decidedOf(world.node('d').state)).toBe(3)
})

test('a lagging replica fetches batch after batch without waiting for the next status message', () => {
  // With this limit, each response holds a single request.
  const world = aheadOfD({ maxMessageBytes: 1 })

  reportProgressToD(world)
  world.fire('d', 'status')
  world.deliverAll()

  expect(decidedOf(world.node('d').state)).toBe(3)
})

// Goal: certificates convince a replica that has seen none of the votes. MACs would not, which is why Castro and Liskov
// (2002) need extra messages.
test('pitfall I9: a certificate is still valid when another replica forwards it', () => {
  const world = aheadOfD()
  tell(world, 'd', 'b', { type: 'fetch', after: 0 })
  const response = present(inFlight(world, 'entries')[0], 'b responds')

  // In a new world, d has seen no messages. It verifies signatures with the keys of the first world.
  const freshWorld = pbftWorld('abcd')
  const keys = world.signatures.port('d')
  const verify: typeof keys.verify = (signer, statement, signature) => keys.verify(signer, statement, signature)
  Object.assign(freshWorld.node('d').env, { verify })

  tell(freshWorld, 'c', 'd', response)

  expect(freshWorld.decided.map(({ index }) => index)).toEqual([1, 2, 3])
})

test('a snapshot is kept even if later ones became due while it was being written', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 8, snapshotInterval: 1 })
  for (const text of ['x', 'y', 'z']) {
    propose(world, 'a', text)
    world.deliverAll()
  }

  // Snapshots are now due at 1, 2 and 3. Two replicas, the f + 1 that must attest to it, finish writing the first.
  const { membership } = world.node('a').state
  const snapshot = { index: 1, term: 0, membership }
  const discardThrough = 1
  for (const id of 'ab') world.ask(id, (pbft) => pbft.compact(snapshot, discardThrough))
  world.deliverAll()

  expect(world.node('a').status).toMatchObject({ snapshot: { index: 1 }, compacted: 1, decided: 3 })
})
