import { expect, test } from 'vitest'
import { Rejected } from '../../core/index.ts'
import { readFailure, writeFailure } from './failures.ts'

// A member encodes the failure of a call as text with `writeFailure`, and its client decodes that with `readFailure`.
// The failure's `cause` is the error that the user's code has thrown. The client rebuilds it by copying its fields to a
// new `Error`, which must be safe even if a faulty member has chosen those fields.

test('the cause of a failure keeps its name, message and fields', () => {
  const cause = Object.assign(new RangeError('too far'), { code: 'FAR' })

  const failure = readFailure(writeFailure(new Rejected('too far', { code: 'thrown' }, cause)))

  expect(failure.cause).toMatchObject({ name: 'RangeError', message: 'too far', code: 'FAR' })
})

test.each([
  {
    // Converting this message to a string would throw, because its `toString` is not a function.
    flaw: 'an unprintable message',
    text: '{"message":"","detail":{"code":"denied"},"cause":{"message":{"toString":1}}}',
  },
  {
    // In a text that begins with `~`, `["m"]` encodes an empty Map. If copying `__proto__` made that Map the error's
    // prototype, copying `size` would throw, because a Map's size is read-only.
    flaw: 'a Map as its prototype',
    text: '~{"message":"","detail":{"code":"denied"},"cause":{"__proto__":["m"],"size":1}}',
  },
])('a cause from a faulty member does not throw: $flaw', ({ text }) => {
  expect(() => readFailure(text)).not.toThrow()
})
