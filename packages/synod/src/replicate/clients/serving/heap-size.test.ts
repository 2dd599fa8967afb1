import { expect, test } from 'vitest'
import { heapSizeOf } from './heap-size.ts'

test('punctuation counts only outside of strings', () => {
  const stringWithJson = JSON.stringify(JSON.stringify([{ path: 'C:\\' }, {}, {}]))
  const threeContainers = JSON.stringify(['\\', {}, {}])
  const unterminatedString = '"{{{'

  // A character takes 2 bytes, and an array or an object 64 more.
  expect(heapSizeOf(stringWithJson)).toBe(2 * stringWithJson.length)
  expect(heapSizeOf(threeContainers)).toBeGreaterThan(3 * 64)
  expect(heapSizeOf(unterminatedString)).toBe(2 * unterminatedString.length)
})
