import { expect, test } from 'vitest'
import { paxosWorld, value, type PaxosWorld } from '../../../../test/fixtures/paxos/paxos-script.ts'

// Goal: an acceptor rechecks its promise in phase 2, and its promises and acceptances are durable before it responds.
// Method: competing proposals, and manually synced disks.
const prepare = (round: number, id: string) => ({ type: 'prepare', ballot: { round, id } }) as const
const accept = (round: number, id: string, text: string) =>
  ({ type: 'accept', ballot: { round, id }, value: value(text) }) as const

function sentTo(world: PaxosWorld, to: string): string[] {
  return world.underWay.filter((packet) => packet.to === to).map(({ message }) => message.type)
}

test('a proposal below the promise is refused', () => {
  const world = paxosWorld('abc')
  world.ask('c', (acceptor) => acceptor.receive(prepare(1, 'a'), 'a'))
  world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))

  world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))

  expect(sentTo(world, 'a')).toEqual(['promise', 'refused'])
  expect(world.node('c').state.accepted).toBe(undefined)
})

test('a promise is sent only once it is durable, and survives a power failure', () => {
  const world = paxosWorld('abc', {}, 'by hand')

  world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))
  expect(sentTo(world, 'b')).toEqual([])

  world.sync('c')
  expect(sentTo(world, 'b')).toEqual(['promise'])

  world.crash('c')
  world.start('c')
  world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))
  expect(sentTo(world, 'a')).toEqual(['refused'])
})

test('an acceptance is sent only once it is durable, and is reported after a power failure', () => {
  const world = paxosWorld('abc', {}, 'by hand')

  world.ask('c', (acceptor) => acceptor.receive(accept(1, 'a', 'x'), 'a'))
  expect(sentTo(world, 'a')).toEqual([])

  world.sync('c')
  expect(sentTo(world, 'a')).toEqual(['accepted'])

  world.crash('c')
  world.start('c')
  world.ask('c', (acceptor) => acceptor.receive(prepare(2, 'b'), 'b'))
  world.sync('c')
  expect(world.underWay.at(-1)?.message).toMatchObject({ type: 'promise', accepted: { ballot: { round: 1, id: 'a' } } })
})
