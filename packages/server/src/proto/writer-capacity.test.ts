import { expect, test } from 'vitest'
import { ProtoWriter, TooLong } from 'synod/internal/wire'

// The buffer of a `ProtoWriter` grows up to its limit, and does not stay large.

test('the writer grows, and releases a buffer of many megabytes', () => {
  const out = new ProtoWriter()
  const large = new Uint8Array(9_000_000).fill(7)

  out.reset().bytes(1, large)
  // The tag takes one byte, and the length four.
  expect(out.finish().length).toBe(large.length + 5)

  // The next message only has the number 5 in field 3, whose tag is 0x18.
  out.reset().number(3, 5)
  expect(out.finish()).toEqual(Uint8Array.of(0x18, 5))
  expect(out.finish().buffer.byteLength).toBeLessThan(10_000)
})

test('a response may be exactly as long as the limit, and no longer', () => {
  const limit = 5000
  const out = new ProtoWriter(limit).reset()
  out.raw(new Uint8Array(limit - 1))
  // A field with its default value takes no bytes, so the last byte still fits.
  out.flag(1, false)
  out.raw(Uint8Array.of(1))

  expect(out.finish()).toHaveLength(limit)
  expect(() => out.raw(Uint8Array.of(1))).toThrow(TooLong)
  expect(() => out.reset().raw(new Uint8Array(limit + 1))).toThrow('larger than max (5001 vs. 5000)')

  // The writer is still usable after these errors.
  out.reset().raw(Uint8Array.of(1, 2))
  expect(out.finish()).toEqual(Uint8Array.of(1, 2))
})
