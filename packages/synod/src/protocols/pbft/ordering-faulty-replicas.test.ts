import { expect, test } from 'vitest'
import { inFlight, pbftWorld, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedPrePrepare, signedVote } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { decidedOf } from './state.ts'

// A faulty replica's votes can neither exhaust an honest replica's memory nor crash it. `state.slots` holds the votes
// that a replica has stored, by sequence number.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. `requestOf(world, member, text)` signs a member's request.

test('pitfall I15: messages outside the watermarks are not stored', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'd', 'x')
  tell(world, 'd', 'b', x)

  // A replica accepts only a window of sequence numbers, here 1 to 256.
  for (const sequence of [257, 2 ** 52]) {
    const far = signedPrePrepare(world, { by: 'a', view: 0, sequence }, x)
    tell(world, 'a', 'b', far)
    tell(world, 'c', 'b', signedVote(world, 'c', 'prepare', far), signedVote(world, 'c', 'commit', far))
  }

  expect(world.node('b').state.slots).toEqual({})
})

test('only one vote per sequence number is stored for a faulty replica, however many it sends', () => {
  const world = pbftWorld('abcd')
  const x = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, requestOf(world, 'd', 'x'))

  for (let view = 0; view < 50; view++) {
    const prepare = signedVote(world, 'c', 'prepare', { ...x, view })
    const commit = signedVote(world, 'c', 'commit', { ...x, view })
    tell(world, 'c', 'b', prepare, commit)
  }

  const { prepares = {}, commits = {} } = world.node('b').state.slots[1] ?? {}
  expect(Object.keys(prepares)).toEqual(['c'])
  expect(Object.keys(commits)).toEqual(['c'])
})

// Goal: a faulty primary cannot crash an honest replica. The model checker found an assertion that allowed this.
// Method: d learns from commits alone that x is decided. The primary then assigns the same sequence number to y.
test('a replica that has learned a decision from commits rejects a conflicting pre-prepare', () => {
  const world = pbftWorld('abcd')
  const x = requestOf(world, 'b', 'x')
  const y = requestOf(world, 'c', 'y')
  const prePrepare = signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, x)
  tell(world, 'b', 'd', x)
  tell(world, 'c', 'd', y)

  for (const id of ['a', 'b', 'c']) tell(world, id, 'd', signedVote(world, id, 'commit', prePrepare))
  expect(decidedOf(world.node('d').state)).toBe(1)

  tell(world, 'a', 'd', signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, y))
  expect(inFlight(world, 'prepare')).toEqual([])
})
