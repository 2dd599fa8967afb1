import { expect, test } from 'vitest'
import { crc32 } from '../../core/index.ts'
import { VirtualSignatures } from './virtual-signatures.ts'

// Goal: only a statement that a node has signed counts as signed by it. Each node has a port, with which it signs as
// itself, and checks signatures with `verify(signer, statement, signature)`.

const statement = Uint8Array.of(1, 2, 3)

test('a statement that a node has not signed never verifies', () => {
  const signatures = new VirtualSignatures()
  const a = signatures.port('a')
  const b = signatures.port('b')

  const signature = a.sign(statement)

  expect(b.verify('a', statement, signature)).toBe(true)
  expect(b.verify('b', statement, signature), 'another signer').toBe(false)
  expect(b.verify('a', Uint8Array.of(1, 2, 4), signature), 'another statement').toBe(false)
  expect(b.verify('a', statement, Uint8Array.of(1)), 'another signature').toBe(false)
  expect(new VirtualSignatures().port('b').verify('a', statement, signature), 'another world').toBe(false)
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
