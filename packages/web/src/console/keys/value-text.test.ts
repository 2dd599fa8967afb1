import fc from 'fast-check'
import { expect, test } from 'vitest'
import { base64Of, bytesOf } from '../bytes.ts'
import { prettyJson, compactJson } from './json-text.ts'
import { editable, hexRows, readable, valueText } from './value-text.ts'

// Editing must preserve every byte that the user did not change. These values are ones that a text area or a JSON
// library would alter. `editable(value)` returns a form: `text` is what the text area shows, and `restore` converts
// edited text back to a value. It returns undefined for a value that cannot be edited safely.

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

test('a value that is opened for editing and not changed keeps its bytes', () => {
  const texts = fc.oneof(
    fc.string(),
    fc.json(),
    fc.array(fc.constantFrom('a', '\n', '\r', '\r\n')).map((all) => all.join('')),
  )

  fc.assert(
    fc.property(texts, (text) => {
      const form = editable(text)

      // A text area would turn CR into LF. So a value with a CR may have no form, and no form may show one.
      if (form === undefined && text.includes('\r')) return
      expect(form?.restore(form.text)).toBe(text)
      expect(form?.text).not.toContain('\r')
    }),
  )
})

test('CRLF is edited as LF, and a value with a lone CR cannot be edited', () => {
  expect(editable('a\r\nb')?.text).toBe('a\nb')
  expect(editable('a\rb')).toBeUndefined()
})

test('compact JSON is pretty-printed for editing and saved compact, with its numbers unchanged', () => {
  const text = '{"id":12345678901234567890,"a":[1.0,{"b":"x, {y}"}],"c":[],"a":{}}'

  const form = editable(text)

  expect(form?.text).toBe(
    '{\n  "id": 12345678901234567890,\n  "a": [\n    1.0,\n    {\n      "b": "x, {y}"\n    }\n  ],\n  "c": [],\n  "a": {}\n}',
  )
  expect(form?.restore(form.text.replace('1.0', '2.50'))).toBe(text.replace('1.0', '2.50'))
  // Invalid JSON is saved as it was typed.
  expect(form?.restore('{ "broken": ')).toBe('{ "broken": ')
})

test('JSON with its own formatting is edited as it is', () => {
  expect(editable('{ "a":  1 }')?.text).toBe('{ "a":  1 }')
})

test('pretty-printing and compacting preserve any JSON value', () => {
  fc.assert(
    fc.property(fc.json(), (json) => {
      expect(JSON.parse(compactJson(prettyJson(json)))).toEqual(JSON.parse(json))
    }),
  )
})

test('a value with a control character or invalid UTF-8 is binary', () => {
  expect(valueText(bytes('tab\tund Ümlaut 🎉\r\n'))).toBe('tab\tund Ümlaut 🎉\r\n')
  expect(valueText(Uint8Array.of(0x61, 0))).toBeUndefined()
  expect(valueText(Uint8Array.of(0xff))).toBeUndefined()
})

test('a hex dump has eight bytes in each row', () => {
  expect(hexRows(bytes('<b>text</b>\n'))).toBe(
    '0000  3c 62 3e 74 65 78 74 3c  <b>text<\n0008  2f 62 3e 0a              /b>·',
  )
})

test('bidirectional controls are escaped', () => {
  // U+202E would reverse the direction of the text that follows it.
  expect(readable('a\u202eb')).toBe('a\\u202eb')
})

test('a long value survives the conversion to base64 and back', () => {
  const long = new Uint8Array(100_000).fill(200)

  expect(bytesOf(base64Of(long))).toEqual(long)
})

test('deeply nested JSON is shown and edited as it is', () => {
  // Indentation grows with the square of the depth, so JSON with more than 64 levels is not pretty-printed.
  for (const text of ['['.repeat(40_000) + ']'.repeat(40_000), `${'{"a":'.repeat(100)}1${'}'.repeat(100)}`]) {
    expect(readable(text)).toBe(text)
    expect(editable(text)?.restore(text)).toBe(text)
  }
})

test.each(['\n', '\r\n'])('compact JSON that ends with %j is pretty-printed, and keeps its ending', (ending) => {
  const form = editable(`{"a":1}${ending}`)

  expect(form?.text).toBe('{\n  "a": 1\n}')
  expect(form?.restore(form.text.replace('1', '2'))).toBe(`{"a":2}${ending}`)
})
