import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Slab } from './slab.ts'

/** Arrays to copy. Each is the beginning of a buffer that has `spare` more bytes. */
const piece = fc.record({ bytes: fc.uint8Array({ maxLength: 9000, size: 'max' }), spare: fc.nat({ max: 50 }) })
const pieces = fc.array(piece, { maxLength: 40 })

test('copies are unaffected by later copies and by changes to the original', () => {
  fc.assert(
    fc.property(pieces, (all) => {
      const slab = new Slab()

      const kept = all.map(({ bytes, spare }) => {
        const longer = new Uint8Array(bytes.length + spare).fill(255)
        longer.set(bytes)
        const copy = slab.copy(longer, bytes.length)
        longer.fill(0)
        return copy
      })

      expect(kept).toEqual(all.map(({ bytes }) => bytes))
    }),
  )
})

test('small arrays share a buffer, and large ones get their own', () => {
  const slab = new Slab()

  const first = slab.copy(new Uint8Array(300), 300)
  const second = slab.copy(new Uint8Array(300), 300)
  const large = slab.copy(new Uint8Array(100_000), 90_000)

  expect(second.buffer).toBe(first.buffer)
  expect(large.buffer.byteLength).toBe(90_000)
})
