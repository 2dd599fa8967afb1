import { expect, test } from 'vitest'
import { Rejected } from '../../core/index.ts'
import { readFailure, writeFailure } from './failures.ts'

test('the cause of a failure keeps its name, message and fields', () => {
  const cause = Object.assign(new RangeError('too far'), { code: 'FAR' })

  const failure = readFailure(writeFailure(new Rejected('too far', { code: 'thrown' }, cause)))

  expect(failure.cause).toMatchObject({ name: 'RangeError', message: 'too far', code: 'FAR' })
})

test.each([
  {
    flaw: 'an unprintable message',
    text: '{"message":"","detail":{"code":"denied"},"cause":{"message":{"toString":1}}}',
  },
  {
    // In a text that begins with `~`, `["m"]` encodes an empty Map. Assigning to the `size` of a Map throws.
    flaw: 'a Map as its prototype',
    text: '~{"message":"","detail":{"code":"denied"},"cause":{"__proto__":["m"],"size":1}}',
  },
])('a cause from a faulty member does not throw: $flaw', ({ text }) => {
  expect(() => readFailure(text)).not.toThrow()
})
