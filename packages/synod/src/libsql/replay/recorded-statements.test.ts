import { expect, test, vi } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { readRecorded } from './recorded-statements.ts'

test.each([
  { what: 'a Boolean value', line: '["SELECT ?",[true]]' },
  { what: 'details that are not an object', line: '["SELECT 1",[],7]' },
  { what: 'a seed that is not a string', line: '["SELECT 1",[],{"seed":7}]' },
  { what: 'a code that is not a number', line: '["SELECT 1",[],{"code":"2067"}]' },
])('a recorded statement with $what is refused before it runs', ({ line }) => {
  const onStatement = vi.fn<() => void>()

  const read = (): void => readRecorded(`${line}\n`, onStatement, () => {})

  expect(read).toThrow(Malformed)
  expect(onStatement).not.toHaveBeenCalled()
})
