import { execFileSync } from 'node:child_process'
import { printable } from 'synod/internal/core'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { keyText } from './key-text.ts'
import { printBytes, printError, printJson, printLine, table } from './output.ts'
import { quoted } from '../base/shell.ts'

// The CLI prints text that others have written, such as keys and member names. A terminal would obey any control
// characters in that text, so every kind of output must escape them.

/**
 * A name that would disturb a terminal. In order, it has: the sequences for "clear the screen" and "bold", a line
 * break, a right-to-left override, and DEL. It ends with a quote, a backslash and an accented letter, which are
 * harmless.
 */
const hostileName = "a\u001B[2J\u009B1m\r\n\u202E\u007F'\\é"

afterEach(() => void vi.restoreAllMocks())

/** Calls `print`, and returns what it has written to the stream. */
function captureOutput(stream: NodeJS.WriteStream, print: () => void): string {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true)
  print()
  return write.mock.calls.map(([text]) => String(text)).join('')
}

/** `printable` escapes all control characters, so it leaves a text unchanged only if the text has none. */
function expectNoControlCharacters(text: string): void {
  expect(printable(text)).toBe(text)
}

test('control characters are escaped, but non-Latin letters and emoji are not', () => {
  expect(printable(hostileName)).toBe(String.raw`a\u001b[2J\u009b1m\u000d\u000a\u202e\u007f'\é`)
  expect(printable('Zoë 東京 שלום 👩‍💻')).toBe('Zoë 東京 שלום 👩‍💻')
})

test('messages and errors keep line feeds and tabs, and escape all other control characters', () => {
  const message = captureOutput(process.stdout, () => printLine('a\n\tb\u001B\r'))
  expect(message).toBe('a\n\tb\\u001b\\u000d\n')

  const error = captureOutput(process.stderr, () => printError('a\n\tb\u0007'))
  expect(error).toBe('a\n\tb\\u0007\n')
})

/** Makes standard output count as a terminal, or as a pipe, until the test ends. */
function setTerminal(isTTY: boolean): void {
  const before = process.stdout.isTTY
  process.stdout.isTTY = isTTY
  onTestFinished(() => void (process.stdout.isTTY = before))
}

test('a terminal gets keys and values with escapes, and keeps their lines', () => {
  setTerminal(true)

  const shown = captureOutput(process.stdout, () => printBytes(Buffer.from('é\n\u001B[2J\r'), Buffer.of(0x9b, 0x41)))

  expect(shown).toBe('é\n\\u001b[2J\\u000d\n"\\x9bA"\n')
})

test('a pipe gets the exact bytes of keys and values', () => {
  setTerminal(false)
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)

  printBytes(Buffer.of(0x1b, 0x9b, 0x0d))

  expect(write.mock.calls).toEqual([[Buffer.of(0x1b, 0x9b, 0x0d, 0x0a)]])
})

test('a table escapes a line feed in a cell, and widens the column to fit the escaped text', () => {
  const rows = [
    ['a\nb', '1'],
    ['c', '2'],
  ]

  expect(table(rows).split('\n')).toEqual([String.raw`a\u000ab  1`, 'c         2'])
})

test('JSON output has no control characters, and still parses to the original values', () => {
  const json = captureOutput(process.stdout, () => printJson({ name: hostileName })).trimEnd()

  expectNoControlCharacters(json)
  expect(JSON.parse(json)).toEqual({ name: hostileName })
})

test('a key in a message is quoted and escaped unless it is plain text', () => {
  const plain = Buffer.from('é/b')
  const withControlCharacter = Buffer.from('a\u009B')
  const invalidUtf8 = Buffer.of(0xff, 0x1b)

  expect(keyText(plain)).toBe('é/b')
  expect(keyText(withControlCharacter)).toBe(String.raw`"a\u009b"`)
  expect(keyText(invalidUtf8)).toBe(String.raw`"\xff\x1b"`)
})

test('a word that is quoted for the shell has no control characters, and bash reads it as the original', () => {
  const shellWord = quoted(hostileName)

  expectNoControlCharacters(shellWord)
  expect(execFileSync('bash', ['-c', `printf %s ${shellWord}`], { encoding: 'utf8' })).toBe(hostileName)
})
