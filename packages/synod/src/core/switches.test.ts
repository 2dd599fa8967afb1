import { expect, test } from 'vitest'
import { readSwitch, withSwitches } from './switches.ts'

test.each([true, 1, 'true', 'TRUE', ' true\r', '1', 'yes', 'on'])('%j turns a switch on', (value) => {
  expect(readSwitch('insecure', value)).toBe(true)
})

test.each([false, 0, undefined, null, '', 'false', 'False', '0', 'no', 'off'])('%j turns a switch off', (value) => {
  expect(readSwitch('insecure', value)).toBe(false)
})

test.each(['flase', 'undefined', 'never', '"false"'])('%j is refused', (value) => {
  expect(() => readSwitch('insecure', value)).toThrow(
    `insecure must be true or false, but got ${JSON.stringify(value)}`,
  )
})

test('only the named options are converted, and null leaves a switch unset', () => {
  const options = { a: 'false', b: null, name: 'false' }

  expect(withSwitches(options, ['a', 'b'])).toEqual({ a: false, b: undefined, name: 'false' })
})
