import { expect, test } from 'vitest'
import { isStackOverflow } from './node-sqlite.ts'

test.each([
  { error: new RangeError('Maximum call stack size exceeded'), isOverflow: true },
  { error: new SyntaxError('Invalid regular expression: /^insert/i: Stack overflow'), isOverflow: true },
  { error: new SyntaxError('Invalid regular expression: /a/: Maximum call stack size exceeded'), isOverflow: true },
  { error: new SyntaxError('Invalid regular expression: /(/: Unterminated group'), isOverflow: false },
  { error: new Error('CHECK constraint failed: Stack overflow'), isOverflow: false },
])('whether "$error.message" is a stack overflow: $isOverflow', ({ error, isOverflow }) => {
  expect(isStackOverflow(error)).toBe(isOverflow)
})
