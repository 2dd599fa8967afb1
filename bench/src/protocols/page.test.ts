import { expect, test } from 'vitest'
import { valueOf } from './page.ts'

// `valueOf` evaluates the formulas in docs/learn/protocols.md, which are written in mathematical notation.

const n = 4

test.each([
  { formula: '3n(n − 1)', value: 36 },
  { formula: 'n²(n − 1)', value: 48 },
  { formula: '(n − 1)(n + 3)', value: 21 },
  { formula: '5(n − 1) + 1', value: 16 },
  { formula: '⌊(n − 1)/2⌋', value: 1 },
  { formula: '2n', value: 8 },
  { formula: '12', value: 12 },
])('with n = 4, $formula is $value', ({ formula, value }) => {
  expect(valueOf(formula, n)).toBe(value)
})

test('a malformed formula is rejected', () => {
  expect(() => valueOf('n − x', n)).toThrow('n − x: unexpected x')
  expect(() => valueOf('n)', n)).toThrow('n): unexpected )')
})
