import { expect, test, vi } from 'vitest'
import { continuedLines, exportCommand, invocation, quoted } from './shell.ts'

// Goal: the commands that Synod prints can be pasted into the user's shell. Method: pretend to be on another platform.

test('printed commands use npx, except in the single executable', () => {
  expect(invocation()).toBe('npx synod')

  // Node.js calls a single executable application "SEA".
  using builtin = vi.spyOn(process, 'getBuiltinModule')
  builtin.mockReturnValue({ isSea: () => true })
  expect(invocation()).toBe('synod')
})

// Each case is a word, and how it must be written for cmd.exe.
test.each([
  ['--data-dir=data/m1', '--data-dir=data/m1'],
  ['', '""'],
  [String.raw`C:\Ada's files & more`, String.raw`"C:\Ada's files & more"`],
  ['C:\\data\\', '"C:\\data\\\\"'],
  ['say "a&b"', '"say ""a&b"""'],
  ['%PATH% 1', '^%"PATH"^%" 1"'],
  ['a\u001B', String.raw`"a\u001b"`],
])('on Windows, %j is quoted for cmd.exe', (word, expected) => {
  using _ = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  expect(quoted(word)).toBe(expected)
})

test.each([
  ['linux', "export KEY='a & b'", 'start \\\n    --name a'],
  ['win32', 'set KEY=a ^& b', 'start ^\n    --name a'],
] as const)('variables and long commands are written for the shell of %s', (platform, variable, command) => {
  using _ = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  expect(exportCommand('KEY', 'a & b')).toBe(variable)
  expect(continuedLines(['start', '--name a'])).toBe(command)
})
