import { expect, test } from 'vitest'
import { present, sha256 } from '../../core/index.ts'
import {
  inFlight,
  keyOf,
  loseAll,
  pbftWorld,
  propose,
  tell,
  type PbftWorld,
} from '../../../test/fixtures/pbft/pbft-world.ts'
import type { Checkpoint, Durable } from './messages.ts'
import { checkpointStatement, stateDigest } from './statements.ts'

// Checkpoints (§4.3 of the PBFT paper). At regular sequence numbers, each replica signs the digest of its state. The
// checkpoint is "stable" once a quorum has signed the same digest.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. Messages stay in flight until
// `deliverAll` delivers those that match its filter, or `loseAll` drops them. `tell(world, from, to, ...messages)`
// hands messages straight to a replica.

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

  // One wrong and two correct votes are not enough. `state.stable` is the latest stable checkpoint.
  const wrongDigest = 'f'.repeat(64)
  tell(world, 'd', 'a', checkpointVote(world, 'd', 1, wrongDigest))
  for (const id of ['a', 'b']) tell(world, id, 'a', checkpointVote(world, id, 1, digest))
  expect(world.node('a').state.stable.sequence).toBe(0)

  tell(world, 'c', 'a', checkpointVote(world, 'c', 1, digest))
  expect(world.node('a').state.stable).toMatchObject({ sequence: 1, digest })
  // `slots` held the votes for x, which the checkpoint has made obsolete.
  expect(world.node('a').state.slots).toEqual({})
})

test('pitfall I28: equal states have equal digests, regardless of insertion order', () => {
  const env = { digest: sha256 }
  // `lastExecuted` has the number of each member's latest request.
  const sequence = 5
  const digest = (lastExecuted: Record<string, number>): string =>
    stateDigest(env, sequence, { history: 'a'.repeat(64), lastExecuted })

  expect(digest({ a: 1, b: 2 })).toBe(digest({ b: 2, a: 1 }))
  expect(digest({ a: 1, b: 2 })).not.toBe(digest({ a: 2, b: 1 }))
})

test('a replica votes for a checkpoint after a crash that has kept the decision, but not the vote', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 1, window: 2 })
  propose(world, 'a', 'x')
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  loseAll(world)
  world.crash('d')
  const records = world.disk('d') as Durable[]
  expect(records.slice(-2)).toMatchObject([{ type: 'decided' }, { type: 'checkpoint' }])
  records.pop()

  world.start('d')

  expect(inFlight(world, 'checkpoint')).toContainEqual(expect.objectContaining({ sequence: 1 }))
})
