import { expect, test } from 'vitest'
import { digestBytes } from './bytes.ts'
import { merkleRoot } from './merkle.ts'

// Goal: roots follow RFC 6962, and different lists have different roots. Method: published test vectors, and the lists
// that collide in Bitcoin's trees.

const a = Uint8Array.of()
const b = Uint8Array.of(0x00)
const c = Uint8Array.of(0x10)
const d = Uint8Array.of(0x20, 0x21)
const leaves = [a, b, c, d]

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
  expect(merkleRoot([a, b, c, c])).not.toBe(merkleRoot([a, b, c]))
})

test('pitfall M9: an inner node passed as a leaf gives a different root', () => {
  const leafHash = (leaf: Uint8Array): Uint8Array => digestBytes(merkleRoot([leaf]))

  const inner = Uint8Array.from([...leafHash(a), ...leafHash(b)])

  expect(merkleRoot([inner])).not.toBe(merkleRoot([a, b]))
})
