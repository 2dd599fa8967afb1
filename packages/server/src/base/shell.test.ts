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

test.each([
  { what: 'a plain word', word: '--data-dir=data/m1', expected: '--data-dir=data/m1' },
  { what: 'an empty word', word: '', expected: '""' },
  {
    what: 'a path with spaces',
    word: String.raw`C:\Ada's files & more`,
    expected: String.raw`"C:\Ada's files & more"`,
  },
  { what: 'a final backslash, which would escape the closing quote,', word: 'C:\\data\\', expected: '"C:\\data\\\\"' },
  { what: 'a double quote', word: 'say "a&b"', expected: '"say ""a&b"""' },
  { what: 'a variable, which would expand even in quotes,', word: '%PATH% 1', expected: '^%"PATH"^%" 1"' },
  { what: 'a control character', word: 'a\u001B', expected: String.raw`"a\u001b"` },
])('on Windows, $what is written safely for cmd.exe', ({ word, expected }) => {
  using _ = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  expect(quoted(word)).toBe(expected)
})

test.each([
  { platform: 'linux', variable: "export KEY='a & b'", command: 'start \\\n    --name a' },
  { platform: 'win32', variable: 'set KEY=a ^& b', command: 'start ^\n    --name a' },
] as const)('variables and long commands are written for the shell of $platform', ({ platform, variable, command }) => {
  using _ = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  expect(exportCommand('KEY', 'a & b')).toBe(variable)
  expect(continuedLines(['start', '--name a'])).toBe(command)
})
