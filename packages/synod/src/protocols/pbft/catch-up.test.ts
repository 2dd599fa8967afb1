import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import {
  inFlight,
  loseAll,
  pbftWorld,
  propose,
  requestOf,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { PbftOptions } from './options.ts'
import { decidedOf } from './state.ts'

// A lagging replica learns from `status` messages that it is behind, and sends `fetch` to a peer. The peer responds
// with `entries`: decided requests, each with a certificate of a quorum's commits. A faulty peer can neither forge
// these nor hold up the fetching.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text)` signs a member's
// request.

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

  // In a new world, d has seen no messages. Simulated signatures are valid only in the world that made them, so d must
  // verify with the keys of the first world.
  const freshWorld = pbftWorld('abcd')
  const keys = world.signatures.port('d')
  const verify: typeof keys.verify = (signer, statement, signature) => keys.verify(signer, statement, signature)
  Object.assign(freshWorld.node('d').env, { verify })

  tell(freshWorld, 'c', 'd', response)

  expect(freshWorld.decided.map(({ index }) => index)).toEqual([1, 2, 3])
})
