import { expect, test } from 'vitest'
import { crc32 } from '../../core/index.ts'
import { VirtualSignatures } from './virtual-signatures.ts'

// Goal: only a statement that a node has signed counts as signed by it. Method: two ports of one table; and two
// statements with the same checksum.

const statement = Uint8Array.of(1, 2, 3)

test('a statement that a node has not signed never verifies', () => {
  const signatures = new VirtualSignatures()
  const a = signatures.port('a')
  const b = signatures.port('b')

  const signature = a.sign(statement)

  expect(b.verify('a', statement, signature)).toBe(true)
  expect(b.verify('b', statement, signature)).toBe(false)
  expect(b.verify('a', Uint8Array.of(1, 2, 4), signature)).toBe(false)
  expect(b.verify('a', statement, Uint8Array.of(1))).toBe(false)
  expect(new VirtualSignatures().port('b').verify('a', statement, signature)).toBe(false)
})

test('two statements with the same checksum are distinguished', () => {
  const signatures = new VirtualSignatures()
  const a = signatures.port('a')
  // They differ by the polynomial of CRC-32.
  const signed = new Uint8Array(5)
  const other = Uint8Array.of(0x41, 0x06, 0x71, 0xdb, 0x01)
  expect(crc32(signed)).toBe(crc32(other))

  const signature = a.sign(signed)

  expect(a.verify('a', other, signature)).toBe(false)
  expect(a.verify('a', signed, signature)).toBe(true)
})
