import { expect, test } from 'vitest'
import { Writer } from './codec.ts'

test('text of any length is written as UTF-8, also if only its end is not ASCII', () => {
  // The writer has a fast path for ASCII, which changes its method above 64 characters.
  for (const length of [0, 63, 64, 65, 300])
    // No suffix, a character of two bytes, one of four, and a lone surrogate.
    for (const end of ['', 'é', '🙂', '\uD800']) {
      const text = 'a'.repeat(length) + end
      const expected = new Writer(16)
      expected.bytes(new TextEncoder().encode(text))

      const out = new Writer(16)
      out.text(text)

      expect(out.control.subarray(0, out.length)).toEqual(expected.control.subarray(0, expected.length))
    }
})
