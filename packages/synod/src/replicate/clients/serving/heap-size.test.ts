import { expect, test } from 'vitest'
import { heapSizeOf } from './heap-size.ts'

// `heapSizeOf` estimates how much memory a JSON text would take once it is parsed. It counts 2 bytes per character,
// and 64 more for each bracket that opens an array or an object. A bracket inside a string opens nothing.

const characterBytes = 2
const containerBytes = 64

test('punctuation counts only outside of strings', () => {
  // Encoded twice, this is one string that contains brackets and escaped quotes. None of those quotes ends it.
  const stringWithJson = JSON.stringify(JSON.stringify([{ path: 'C:\\' }, {}, {}]))
  expect(heapSizeOf(stringWithJson)).toBe(characterBytes * stringWithJson.length)

  // In ["\\",{},{}], the quote after the escaped backslash does end the string, so both objects count.
  const threeContainers = JSON.stringify(['\\', {}, {}])
  expect(heapSizeOf(threeContainers)).toBeGreaterThan(3 * containerBytes)

  const unterminatedString = '"{{{'
  expect(heapSizeOf(unterminatedString)).toBe(characterBytes * unterminatedString.length)
})
