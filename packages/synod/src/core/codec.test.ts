import { expect, test } from 'vitest'
import { Writer } from './codec.ts'

test('text of any length is written as UTF-8, also if only its end is not ASCII', () => {
  for (const length of [0, 63, 64, 65, 300])
    for (const end of ['', 'é', '🙂', '\uD800']) {
      const text = 'a'.repeat(length) + end
      const [out, expected] = [new Writer(16), new Writer(16)]
      out.text(text)
      expected.bytes(new TextEncoder().encode(text))
      expect(out.control.subarray(0, out.length)).toEqual(expected.control.subarray(0, expected.length))
    }
})
