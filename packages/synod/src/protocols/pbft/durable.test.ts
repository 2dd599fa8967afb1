import { expect, test } from 'vitest'
import { pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import { headOf } from './durable.ts'

// The head is the first record of a journal segment. Its `slots` hold the undecided requests. Of the four replicas, a
// is the primary. Messages stay in flight until `deliverAll` delivers those that match its filter.

test('a segment head keeps a request from its pre-prepare until its decision', () => {
  const world = pbftWorld('abcd')
  const slotsInHead = (id: string): unknown => headOf(world.node(id).state).slots
  const proposal = { view: 0, sequence: 1 }
  propose(world, 'a', 'x')

  // b has c's prepare, but no pre-prepare yet.
  world.deliverAll(({ to, message }) => to === 'c' && message.type !== 'prepare')
  world.deliverAll(({ to, message }) => to === 'b' && message.type === 'prepare')
  expect(slotsInHead('b')).toEqual([])

  // d has accepted the pre-prepare.
  world.deliverAll(({ to, message }) => to === 'd' && message.type !== 'prepare')
  expect(slotsInHead('d')).toMatchObject([{ accepted: proposal, prepared: undefined }])

  // b has prepared the request.
  world.deliverAll(({ message }) => message.type !== 'commit')
  expect(slotsInHead('b')).toMatchObject([{ accepted: proposal, prepared: proposal }])

  // b has decided it.
  world.deliverAll()
  expect(slotsInHead('b')).toEqual([])
})
