import { expect, test } from 'vitest'
import { merkleRoot } from './merkle.ts'

// Goal: roots follow RFC 6962, and different lists have different roots. Method: published test vectors, and the lists
// that collide in Bitcoin's trees.

const leaves = ['', '00', '10', '2021'].map((hex) =>
  Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16)),
)

test('matches the published roots for up to four leaves', () => {
  expect([0, 1, 2, 3, 4].map((count) => merkleRoot(leaves.slice(0, count)).slice(0, 16))).toEqual([
    'e3b0c44298fc1c14',
    '6e340b9cffb37a98',
    'fac54203e7cc696c',
    'aeb6bcfe274b70a1',
    'd37ee418976dd957',
  ])
})

test('pitfall M8: a repeated last leaf changes the root', () => {
  const [a = leaf, b = leaf, c = leaf] = leaves
  expect(merkleRoot([a, b, c, c])).not.toBe(merkleRoot([a, b, c]))
})

const leaf = new Uint8Array()

test('pitfall M9: an inner node passed as a leaf gives a different root', () => {
  const [a = leaf, b = leaf] = leaves
  const digest = (bytes: Uint8Array): number[] =>
    merkleRoot([bytes])
      .match(/../g)
      ?.map((byte) => parseInt(byte, 16)) ?? []
  const inner = Uint8Array.from([...digest(a), ...digest(b)])
  expect(merkleRoot([inner])).not.toBe(merkleRoot([a, b]))
})
