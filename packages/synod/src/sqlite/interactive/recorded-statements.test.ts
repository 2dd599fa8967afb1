import { expect, test, vi } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { readRecorded } from './recorded-statements.ts'

test.each([
  { what: 'a Boolean value', line: '["SELECT ?",[true]]' },
  { what: 'details that are no object', line: '["SELECT 1",[],7]' },
  { what: 'a seed that is no string', line: '["SELECT 1",[],{"seed":7}]' },
  { what: 'a code that is no number', line: '["SELECT 1",[],{"code":"2067"}]' },
])('a recorded statement with $what is refused before it runs', ({ line }) => {
  const onStatement = vi.fn<() => void>()

  const read = (): void => readRecorded(`${line}\n`, onStatement, () => {})

  expect(read).toThrow(Malformed)
  expect(onStatement).not.toHaveBeenCalled()
})
