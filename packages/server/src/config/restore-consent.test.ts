import { expect, test } from 'vitest'
import { defaults } from '../../test/fixtures/config/default-options.ts'
import { refusal, settings } from '../../test/fixtures/config/parsed-settings.ts'
import { resolveConfig } from './resolve-config.ts'
import type { StartOptions } from './start-settings.ts'

const flag = '--accept-reverted-majority'

/** The name of the restore that these options accept, or else whether they accept any. */
function consentOf(options: StartOptions): string | boolean {
  const { restoreName, acceptRevertedMajority } = resolveConfig(options)
  return restoreName ?? acceptRevertedMajority
}

test.each([
  [[], false],
  [[flag], true],
  [[flag, '--strict-add'], true],
  [[flag, '--no-accept-reverted-majority'], false],
  [[flag, 'false'], false],
  [[flag, '2027-01-01'], '2027-01-01'],
])('the arguments %j mean %j', (args, expected) => {
  expect(consentOf(settings({ args }))).toBe(expected)
})

test.each([
  ['true', true],
  ['Yes', true],
  ['1', true],
  ['OFF', false],
  ['f', false],
  ['0', false],
  ['2027-01-01', '2027-01-01'],
  ['2027-01-01T10:00:00Z', '2027-01-01T10:00:00Z'],
  ['020270101', '020270101'],
  ['2027e1', '2027e1'],
])('%s means %j in a flag, a file, a program and a variable', (text, expected) => {
  expect(consentOf(settings({ args: [`${flag}=${text}`] }))).toBe(expected)
  expect(consentOf(settings({ file: `accept-reverted-majority: ${text}` }))).toBe(expected)
  expect(consentOf({ ...defaults, acceptRevertedMajority: text })).toBe(expected)
  expect(consentOf(settings({ env: { SYNOD_ACCEPT_REVERTED_MAJORITY: text } }))).toBe(expected)
})

test.each(['disabled', 'last night', 'x'.repeat(65)])('%s is not a name', (text) => {
  expect(refusal({ file: `accept-reverted-majority: ${text}` })).toContain('or a name for the restore')
})

test("a program's 'disabled' still means false, and a date or a number is refused", () => {
  const given = (value: unknown): StartOptions => ({ ...defaults, acceptRevertedMajority: value as string })

  expect(consentOf(given('disabled'))).toBe(false)
  expect(() => consentOf(given(new Date(0)))).toThrow('or a string with a name for the restore')
  expect(() => consentOf(given(20_270_101))).toThrow('or a string with a name for the restore')
})
