import { expect, test } from 'vitest'
import { Writer } from './codec.ts'

/** Small, so that the longer texts make the buffer grow. */
const initialCapacity = 16

test('text of any length is written as UTF-8, also if only its end is not ASCII', () => {
  // The writer has a fast path for ASCII, which changes its method above 64 characters.
  for (const length of [0, 63, 64, 65, 300])
    // No suffix, a character of two bytes, one of four, and a lone surrogate.
    for (const end of ['', 'é', '🙂', '\uD800']) {
      const text = 'a'.repeat(length) + end
      const expected = new Writer(initialCapacity)
      expected.bytes(new TextEncoder().encode(text))

      const out = new Writer(initialCapacity)
      out.text(text)

      expect(out.written).toEqual(expected.written)
    }
})
