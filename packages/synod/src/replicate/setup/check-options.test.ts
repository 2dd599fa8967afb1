import { expect, test } from 'vitest'
import { checkOptions } from './check-options.ts'

// JavaScript callers can misspell an option of `replicate`. It must not be ignored in silence.

const validOptions = {
  node: 'a',
  members: { a: 'localhost:7001' },
  data: 'a.data',
  machine: { initial: () => 0, apply: () => 0 },
}

test('a misspelled option is refused, with the right name', () => {
  const options = { ...validOptions, electionTimout: 500 }

  expect(() => checkOptions(options)).toThrow(
    'replicate has no option `electionTimout`: did you mean `electionTimeout`?',
  )
})

test.each([0, Number.NaN, Infinity, '5000'])('`commandTimeLimit` must not be %s', (limit) => {
  const options = { ...validOptions, commandTimeLimit: limit as number }

  expect(() => checkOptions(options)).toThrow('commandTimeLimit must be')
})

test('`insecure` may be text, which means what it says', () => {
  const checking = (insecure: unknown) => () =>
    checkOptions({ ...validOptions, members: { a: '192.0.2.1:7001' }, insecure: insecure as boolean })

  expect(checking('false')).toThrow('is not a loopback address')
  expect(checking('flase')).toThrow('insecure must be true or false')
  expect(checking('true')).not.toThrow()
  expect(checking(1)).not.toThrow()
})

test('`join` must not be text that means neither true nor false', () => {
  expect(() => checkOptions({ ...validOptions, join: 'never' as never })).toThrow("join must be true, false or 'auto'")
})
