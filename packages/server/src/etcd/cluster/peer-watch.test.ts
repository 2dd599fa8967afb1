import { expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { PeerWatch } from './peer-watch.ts'

// Goal: a peer's φ is low while it sends, at any rate, and high when it is silent. Method: a fake clock.

const membership = simpleMembership(['a', 'b', 'c'])
const leading = { leading: true, leader: 'a', membership }

function watching(): {
  readonly move: (by: number) => void
  readonly watch: PeerWatch
  readonly phi: (id: string) => number
} {
  let now = 0
  const watch = new PeerWatch(100, () => now)
  const phi = (id: string): number => watch.phis(leading, 'a').find((one) => one.id === id)?.phi ?? NaN
  return { move: (by) => void (now += by), watch, phi }
}

test('a leader reports φ for all peers, and a follower only for the leader', () => {
  const { watch } = watching()
  expect(watch.phis(leading, 'a').map(({ id }) => id)).toEqual(['b', 'c'])
  expect(watch.phis({ ...leading, leading: false }, 'b').map(({ id }) => id)).toEqual(['a'])
  expect(watch.phis({ ...leading, leading: false, leader: undefined }, 'b')).toEqual([])
})

test('φ grows for a silent peer, and for one that was never heard', () => {
  const { move, watch, phi } = watching()
  for (let i = 0; i < 50; i++) {
    move(100)
    watch.heard('b')
  }
  move(100)
  expect(phi('b')).toBeLessThan(1)
  expect(phi('c')).toBeGreaterThan(100)
  move(200)
  expect(phi('b')).toBeGreaterThan(8)
})

test('a peer that sends often under load is not suspected when the load stops', () => {
  const { move, watch, phi } = watching()
  for (let i = 0; i < 2000; i++) {
    move(1)
    watch.heard('b')
  }
  move(100)
  expect(phi('b')).toBeLessThan(8)
})

test('an outage is forgotten soon', () => {
  const { move, watch, phi } = watching()
  move(60_000)
  watch.heard('b')
  for (let i = 0; i < 10; i++) {
    move(100)
    watch.heard('b')
  }
  move(5000)
  expect(phi('b')).toBeGreaterThan(8)
})

test('a removed member is forgotten', () => {
  const { move, watch } = watching()
  move(1000)
  for (const id of ['b', 'c']) watch.heard(id)

  watch.keepOnly(simpleMembership(['a', 'b']))

  expect([watch.silence('b'), watch.silence('c')]).toEqual([0, 1000])
})
