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

test.each([
  { count: 0, rootStart: 'e3b0c44298fc1c14' },
  { count: 1, rootStart: '6e340b9cffb37a98' },
  { count: 2, rootStart: 'fac54203e7cc696c' },
  { count: 3, rootStart: 'aeb6bcfe274b70a1' },
  { count: 4, rootStart: 'd37ee418976dd957' },
])('matches the published root for $count leaves', ({ count, rootStart }) => {
  const root = merkleRoot(leaves.slice(0, count))
  expect(root.slice(0, rootStart.length)).toBe(rootStart)
})

test('pitfall M8: a repeated last leaf changes the root', () => {
  expect(merkleRoot([a, b, c, c])).not.toBe(merkleRoot([a, b, c]))
})

test('pitfall M9: an inner node passed as a leaf gives a different root', () => {
  const leafHash = (leaf: Uint8Array): Uint8Array => digestBytes(merkleRoot([leaf]))

  const inner = Uint8Array.from([...leafHash(a), ...leafHash(b)])

  expect(merkleRoot([inner])).not.toBe(merkleRoot([a, b]))
})
