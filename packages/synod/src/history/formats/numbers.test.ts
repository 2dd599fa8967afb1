import { describe, expect, test } from 'vitest'
import { header, invoke, parseErrorOf } from '../../../test/fixtures/history/history-files.ts'

// A history file is rejected if reading it would round a number, because two different values could then compare equal.
// `header` and `invoke` are valid lines, in which a test replaces the time or the value 1. `parseErrorOf` returns the
// error message for a file with the given lines.

describe('numbers in JSON', () => {
  test('that would be rounded are rejected with the line and the number', () => {
    // A number counts as exact if its 64-bit float, printed with as many digits, gives the same number again. The first
    // one here is 2 ** 53 + 1, which would be read as 2 ** 53.
    const inexact = [
      '9007199254740993',
      '1797612183074123457',
      '-9007199254740993',
      '0.12345678901234567891',
      '1e400',
      '1e-400',
    ]

    for (const number of inexact) {
      const expected = `line 2: the number ${number} cannot be represented exactly`
      expect(parseErrorOf(header, invoke.replace('"value":1', `"value":${number}`))).toContain(expected)
      expect(parseErrorOf(header, invoke.replace('"time":1', `"time":${number}`))).toContain(expected)
      const cases = `[{"name":"n","model":"register","initial":null,"operations":[\n{"client":1,"call":1,"return":2,"op":"put","value":${number}}]}]`
      expect(parseErrorOf(cases)).toContain(expected)
    }
  })

  test('are accepted if they lose no precision, however they are written, or are in a string', () => {
    const exact = [
      '9007199254740992',
      '0.1',
      '1.10',
      // This is how the float 0.1 is printed with 17 digits.
      '0.10000000000000001',
      '12.000000000000000000',
      '1e3',
      '0e0',
      '-0.0',
      '1E+2',
      '0.30000000000000004',
      // This is above 2 ** 53, but happens to be a float.
      '1797612183074123520',
      '"9007199254740993"',
    ]

    for (const number of exact)
      expect(parseErrorOf(header, invoke.replace('"value":1', `"value":${number}`))).toBe('no error')
  })
})

describe('numbers in other formats', () => {
  test('that would be rounded are rejected', () => {
    const jepsen = 'INFO  jepsen.util - 0\t:invoke\t:write\t9007199254740993'
    const porcupine = '{:process 9007199254740993, :type :invoke, :f :get, :key "0", :value nil}'

    expect(parseErrorOf(jepsen)).toContain('line 1: the number 9007199254740993')
    expect(parseErrorOf(porcupine)).toContain('line 1: the')
  })
})
