import { expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { PeerWatch } from './peer-watch.ts'

// Goal: a peer's suspicion level φ is low while it sends, at any rate, and high when it is silent. Method: a fake
// clock.

/** A common threshold: above this φ, a peer is taken to have failed. */
const suspected = 8

const membership = simpleMembership(['a', 'b', 'c'])
const leading = { leading: true, leader: 'a', membership }

/** Member a's view of its peers, with a heartbeat interval of 100 ms. `advance` moves the clock. */
function watching(): {
  readonly advance: (by: number) => void
  readonly watch: PeerWatch
  readonly phi: (id: string) => number
} {
  let now = 0
  const watch = new PeerWatch(100, () => now)
  const phi = (id: string): number => watch.phis(leading, 'a').find((peer) => peer.id === id)?.phi ?? NaN
  return { advance: (by) => void (now += by), watch, phi }
}

test('a leader reports φ for all peers, and a follower only for the leader', () => {
  const { watch } = watching()

  expect(watch.phis(leading, 'a').map(({ id }) => id)).toEqual(['b', 'c'])
  expect(watch.phis({ ...leading, leading: false }, 'b').map(({ id }) => id)).toEqual(['a'])
  expect(watch.phis({ ...leading, leading: false, leader: undefined }, 'b')).toEqual([])
})

test('φ grows for a silent peer, and for one that was never heard', () => {
  const { advance, watch, phi } = watching()
  for (let i = 0; i < 50; i++) {
    advance(100)
    watch.heard('b')
  }

  advance(100)
  expect(phi('b')).toBeLessThan(1)
  expect(phi('c')).toBeGreaterThan(100)

  advance(200)
  expect(phi('b')).toBeGreaterThan(suspected)
})

test('a peer that sends often under load is not suspected when the load stops', () => {
  const { advance, watch, phi } = watching()
  for (let i = 0; i < 2000; i++) {
    advance(1)
    watch.heard('b')
  }

  advance(100)
  expect(phi('b')).toBeLessThan(suspected)
})

test('an outage is forgotten soon', () => {
  const { advance, watch, phi } = watching()
  advance(60_000)
  watch.heard('b')

  for (let i = 0; i < 10; i++) {
    advance(100)
    watch.heard('b')
  }

  // If the minute of silence counted as a usual interval, 5 seconds would not be suspicious.
  advance(5000)
  expect(phi('b')).toBeGreaterThan(suspected)
})

test('a removed member is forgotten', () => {
  const { advance, watch } = watching()
  advance(1000)
  for (const id of ['b', 'c']) watch.heard(id)

  watch.keepOnly(simpleMembership(['a', 'b']))

  // An unknown peer counts as silent since the start.
  expect(watch.silence('c')).toBe(1000)
  expect(watch.silence('b')).toBe(0)
})
