import { expect, test } from 'vitest'
import { acceptAtB, deliverOwnVotesToB, messagesPerVote } from '../../../test/fixtures/pbft/accepted-request.ts'
import { inFlight, loseAll, pbftWorld, propose, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { decisionCounts, signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'

// A replica writes its votes and decisions with few disk syncs, and yet never contradicts itself after a restart.
// `acceptAtB` gives b the pre-prepare for a request x at sequence number 1, so that b votes for it.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. No time passes: `fire(id, 'status')` ends one of a replica's status intervals,
// at which it reports its progress and resends what may be lost. `requestOf(world, member, text, number)` signs a
// member's request. With 'by hand', a record becomes durable only at `world.sync`.

test('pitfall I26: a vote is sent once it is durable, and survives a restart', () => {
  const world = pbftWorld('abcd', {}, 'by hand')
  acceptAtB(world)
  expect(inFlight(world, 'prepare')).toEqual([])

  world.sync('b')
  expect(inFlight(world, 'prepare')).toHaveLength(messagesPerVote)

  loseAll(world)
  world.crash('b')
  world.start('b')

  // After the restart, the primary offers another request for the same sequence number.
  const y = requestOf(world, 'c', 'y')
  tell(world, 'c', 'b', y)
  tell(world, 'a', 'b', signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, y))
  world.sync('b')

  expect(inFlight(world, 'prepare')).toEqual([])
})

test('pitfall I26: a replica that may have forgotten a vote does not cast a different one', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 4 }, 'by hand')
  acceptAtB(world)
  world.sync('b')
  deliverOwnVotesToB(world)
  loseAll(world)

  /** The primary sends b a request with its pre-prepare. */
  const order = (sequence: number, text: string): void => {
    const request = requestOf(world, 'c', text, sequence)
    tell(world, 'c', 'b', request)
    tell(world, 'a', 'b', signedPrePrepare(world, { by: 'a', view: 0, sequence }, request))
  }

  // To save syncs, b has recorded with its first vote that it may vote on any sequence number up to 4, the checkpoint
  // interval. So this vote is sent without waiting for the disk, and the crash then loses it.
  order(2, 'y')
  expect(inFlight(world, 'prepare')).toHaveLength(messagesPerVote)

  loseAll(world)
  world.crash('b')
  world.start('b')
  // After the restart, b abstains up to sequence number 4, and votes again from 5 on.
  order(2, 'z')
  order(4, 'z')
  expect(inFlight(world, 'prepare')).toEqual([])

  order(5, 'z')
  world.sync('b')
  expect(inFlight(world, 'prepare')).toHaveLength(messagesPerVote)
})

test('a decision needs no sync of its own: it is written with the next record, or after a status interval', () => {
  const world = pbftWorld('abcd')
  const written = (): number => world.disk('b').filter(({ type }) => type === 'decided').length

  propose(world, 'd', '1')
  world.deliverAll()
  expect(decidedOf(world.node('b').state)).toBe(1)
  expect(written()).toBe(0)

  propose(world, 'd', '2')
  world.deliverAll()
  expect(decidedOf(world.node('b').state)).toBe(2)
  expect(written()).toBe(1)

  world.fire('b', 'status')
  expect(written()).toBe(2)
})

test('a decision is reached again if all replicas lose power before writing it', () => {
  const world = pbftWorld('abcd')
  propose(world, 'd', '1')
  world.deliverAll()

  for (const id of world.ids) world.crash(id)
  for (const id of world.ids) world.start(id)
  expect(decisionCounts(world)).toEqual({ a: 0, b: 0, c: 0, d: 0 })

  // In the following status intervals, the replicas repeat the votes that they have on disk.
  for (let i = 0; i < 2; i++) {
    for (const id of world.ids) world.fire(id, 'status')
    world.deliverAll()
  }
  expect(decisionCounts(world)).toEqual({ a: 1, b: 1, c: 1, d: 1 })
})
