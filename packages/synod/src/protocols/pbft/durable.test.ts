import { expect, test } from 'vitest'
import { pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import { headOf } from './durable.ts'

test('a segment head keeps a request from its pre-prepare until its decision', () => {
  const world = pbftWorld('abcd')
  const slots = (): unknown => headOf(world.node('b').state).slots
  const proposal = { view: 0, sequence: 1 }
  propose(world, 'a', 'x')
  world.deliverAll(({ to, message }) => to === 'c' && message.type !== 'prepare')
  world.deliverAll(({ to, message }) => to === 'b' && message.type === 'prepare')
  expect(slots()).toEqual([])
  world.deliverAll(({ to, message }) => to === 'd' && message.type !== 'prepare')
  expect(headOf(world.node('d').state).slots).toMatchObject([{ accepted: proposal, prepared: undefined }])
  world.deliverAll(({ message }) => message.type !== 'commit')
  expect(slots()).toMatchObject([{ accepted: proposal, prepared: proposal }])
  world.deliverAll()
  expect(slots()).toEqual([])
})
