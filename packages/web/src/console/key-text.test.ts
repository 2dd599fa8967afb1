import fc from 'fast-check'
import { expect, test } from 'vitest'
import { base64Of, base64OfText } from './bytes.ts'
import { shownKey, typedKey } from './key-text.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

test('typing what is shown gives the same key', () => {
  const texts = ['\\', 'x', 'ff', '\\xff', '\\u{', '41', '}', ' ', '\n', 'é', 'e\u0301', '🎉', '\ufeff', '\u0430']
  const piece = fc.constantFrom(...texts.map(bytes), Uint8Array.of(0xff))
  const keys = fc.array(piece).map((pieces) => Uint8Array.from(pieces.flatMap((each) => [...each])))

  fc.assert(
    fc.property(keys, (key) => {
      expect(typedKey(shownKey(key))).toBe(base64Of(key))
    }),
    { numRuns: 1000 },
  )
})

test.each([
  ['a b/é/日本', 'a b/é/日本'],
  ['C:\\users\\x', 'C:\\users\\x'],
  ['a\\xff', 'a\\u{5c}xff'],
  // U+202E would reverse the direction of the text that follows it.
  ['a\nb\u202ec', 'a\\u{a}b\\u{202e}c'],
  [' a  b ', '\\u{20}a \\u{20}b\\u{20}'],
  ['a\u00a0b\u3164', 'a\\u{a0}b\\u{3164}'],
  ['e\u0301', 'e\\u{301}'],
  // The Cyrillic U+0430 looks like the Latin letter a.
  ['s\u0430me/мама', 's\\u{430}me/мама'],
])('the key %j is shown as %j', (key, shown) => {
  expect(shownKey(bytes(key))).toBe(shown)
})

test('bytes that are not UTF-8 are escaped', () => {
  expect(shownKey(Uint8Array.of(0x6b, 0xff))).toBe('k\\xff')
})

test.each(['\\', '\\xf', '\\u{110000}'])('the incomplete or invalid escape %j stands for itself', (text) => {
  expect(typedKey(text)).toBe(base64OfText(text))
})
