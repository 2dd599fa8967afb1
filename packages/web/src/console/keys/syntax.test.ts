import fc from 'fast-check'
import { expect, test } from 'vitest'
import { tokensOf } from './syntax.ts'

// Each case is a value, and its colored tokens as `kind text`. Text that is neither JSON nor YAML has none.
test.each([
  ['{"a":"b: #c", "n" : [1e3,null]}', 'key "a", string "b: #c", key "n", literal 1e3, literal null'],
  ['# why\r\nport: 80\r\nurls:\r\n- http://a', 'comment # why, key port, literal 80, key urls, string http://a'],
  ['run: |\n  # not: a key', 'key run, string   # not: a key'],
  ['%YAML 1.2\n---\na: 1', 'key a, literal 1'],
  ['"my key": 1', 'key "my key", literal 1'],
  ['http://a:80', ''],
  ['a plain sentence: with a colon', ''],
])('the tokens of %j are colored by their kind', (text, expected) => {
  const colored = tokensOf(text).filter(({ kind }) => kind !== undefined)

  expect(colored.map((token) => `${token.kind} ${token.text}`).join(', ')).toBe(expected)
})

test('the start of a long JSON value is colored, with a limited number of tokens', () => {
  const text = JSON.stringify(Array.from({ length: 30_000 }, () => 1))
  const shownLength = 50_000

  const tokens = tokensOf(text, shownLength)

  // Token 0 is the bracket. Each character would be a token, but coloring stops after about 10,000.
  expect(tokens[1]).toEqual({ text: '1', kind: 'literal' })
  expect(tokens.length).toBeLessThan(11_000)
  expect(tokens.map((token) => token.text).join('')).toBe(text.slice(0, shownLength))
})

test('coloring never changes the text, even of invalid YAML', () => {
  // Random text made of the characters and markers that have a meaning in YAML.
  const rest = fc.string({
    unit: fc.constantFrom(...Array.from('a1 :-#|>"\'[]{},&*!%?\\\t\r\n\ufeff'), '\n---', '\n...'),
  })

  fc.assert(
    fc.property(rest, (text) => {
      const parts = tokensOf(`a: ${text}`).map((token) => token.text)
      expect(parts.join('')).toBe(`a: ${text}`)
    }),
  )
})
