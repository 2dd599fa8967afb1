import { execFileSync } from 'node:child_process'
import { printable } from 'synod/internal/core'
import { afterEach, expect, test, vi } from 'vitest'
import { keyText } from './key-text.ts'
import { printError, printJson, printLine, table } from './output.ts'
import { quoted } from '../base/shell.ts'

// Goal: text from a cluster or a file cannot control the terminal. Method: print a name with escape sequences, a line
// break and a right-to-left override through each kind of output.

const name = "a\u001B[2J\u009B1m\r\n\u202E\u007F'\\é"
const escaped = String.raw`a\u001b[2J\u009b1m\u000d\u000a\u202e\u007f'\é`

afterEach(() => void vi.restoreAllMocks())

/** Returns what `print` writes to the stream. */
function written(stream: NodeJS.WriteStream, print: () => void): string {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true)
  print()
  return write.mock.calls.map(([text]) => String(text)).join('')
}

test('control characters are escaped, and other scripts and emoji are not', () => {
  expect(printable(name)).toBe(escaped)
  expect(printable('Zoë 東京 שלום 👩‍💻')).toBe('Zoë 東京 שלום 👩‍💻')
})

test('messages and errors keep only line feeds and tabs', () => {
  expect(written(process.stdout, () => printLine('a\n\tb\u001B\r'))).toBe('a\n\tb\\u001b\\u000d\n')
  expect(written(process.stderr, () => printError('a\n\tb\u0007'))).toBe('a\n\tb\\u0007\n')
})

test('a table cell stays on its line, and its column is as wide as the escaped text', () => {
  const rows = [
    ['a\nb', '1'],
    ['c', '2'],
  ]

  expect(table(rows)).toBe('a\\u000ab  1\nc         2')
})

test('JSON output has no control characters and the same values', () => {
  const line = written(process.stdout, () => printJson({ name })).trimEnd()

  expect(printable(line)).toBe(line)
  expect(JSON.parse(line)).toEqual({ name })
})

test('a key in a message is quoted if it is not plain text', () => {
  const keys = [Buffer.from('é/b'), Buffer.from('a\u009B'), Buffer.of(0xff, 0x1b)]

  expect(keys.map(keyText)).toEqual(['é/b', String.raw`"a\u009b"`, String.raw`"\xff\x1b"`])
})

test('a shell reads a quoted word with control characters as the same word', () => {
  expect(printable(quoted(name))).toBe(quoted(name))
  expect(execFileSync('bash', ['-c', `printf %s ${quoted(name)}`], { encoding: 'utf8' })).toBe(name)
})
