import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { withCallErrorPage } from './manual.ts'

// scripts/links.test.ts checks that every page and heading that source code names exists.

test.each([Rejected, Unknown])('%o keeps its class, detail and cause, and the original keeps its message', (Class) => {
  const cause = new Error('the disk has failed')
  const original = new Class('this member is stopping', { code: 'stopping' }, cause)

  const error = withCallErrorPage(original)

  expect(error).toBeInstanceOf(Class)
  expect(error).toMatchObject({
    message: 'this member is stopping (docs/replicate/errors.md#codes)',
    detail: { code: 'stopping' },
    cause,
  })
  expect(original.message).toBe('this member is stopping')
})

test('a message that names a page gets no second one', () => {
  const message = 'the disk has failed (docs/replicate/troubleshooting.md#when-a-member-stops)'

  expect(withCallErrorPage(new Rejected(message, { code: 'stopping' }))).toMatchObject({ message })
})

test.each([
  new Rejected('sold out', { code: 'thrown' }),
  new Rejected('expected a number', { code: 'invalid', issues: [] }),
  new Rejected('etcdserver: permission denied', 7),
  new TypeError('not a function'),
])('an error of the application stays as it is: $message', (error) => {
  expect(withCallErrorPage(error)).toBe(error)
})
