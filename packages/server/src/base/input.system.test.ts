import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../../test/fixtures/processes.ts'
import { UsageError } from './exit.ts'
import { readText } from './input.ts'
import { NotText } from './text-decoding.ts'

// Goal: input is read exactly, or rejected with the error's position. Method: small files, intact and damaged.

/** Writes a temporary file, and returns its path. */
function fileWith(content: string | Uint8Array): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const path = join(folder.path, 'text')
  writeFileSync(path, content)
  return path
}

describe('text', () => {
  test.each(['', 'plain', 'ä ö ü, €, 𝄞\n\u{10FFFF}', 'a \uFEFF inside', 'x'.repeat(3_000_000)])(
    'is read as it is',
    (text) => expect(readText(fileWith(text))).toBe(text),
  )

  test('may begin with a byte-order mark, also of UTF-16', () => {
    const text = 'ä €, 𝄞\r\n'
    const littleEndian = Buffer.from(`\uFEFF${text}`, 'utf16le')
    const bigEndian = Buffer.from(littleEndian).swap16()

    expect(readText(fileWith(`\uFEFF${text}`))).toBe(text)
    expect(readText(fileWith(littleEndian))).toBe(text)
    expect(readText(fileWith(bigEndian))).toBe(text)
  })

  test('may be UTF-16 without a mark, as PowerShell and some editors write it', () => {
    expect(readText(fileWith(Buffer.from('name: a', 'utf16le')))).toBe('name: a')
    expect(readText(fileWith(Buffer.from('name: a', 'utf16le').swap16()))).toBe('name: a')
  })

  test('in UTF-16 is rejected if it ends with half a character', () => {
    const valid = Buffer.from('\uFEFFä €, 𝄞\r\n', 'utf16le')
    const halfOfSurrogatePair = Buffer.from([0, 0xd8])

    expect(() => readText(fileWith(valid.subarray(0, -1)))).toThrow(NotText)
    expect(() => readText(fileWith(Buffer.concat([valid, halfOfSurrogatePair])))).toThrow('expected UTF-16')
  })

  // The error gives the position of the first invalid character.
  test.each([
    { what: 'latin1', bytes: [0x61, 0x0a, 0x62, 0xe4, 0x20], line: 2, byte: '0xe4', offset: 3 },
    { what: 'a character cut off by the end', bytes: [0xc3, 0xa4, 0xe2, 0x82], line: 1, byte: '0xe2', offset: 2 },
    { what: 'a character cut off by a line', bytes: [0xe2, 0x82, 0x0a], line: 1, byte: '0xe2', offset: 0 },
    { what: 'half a pair', bytes: [0x0a, 0x0a, 0xed, 0xa0, 0x80], line: 3, byte: '0xed', offset: 2 },
    { what: 'more bytes than are needed', bytes: [0xc0, 0xaf], line: 1, byte: '0xc0', offset: 0 },
    { what: 'a byte that continues nothing', bytes: [0x61, 0x80], line: 1, byte: '0x80', offset: 1 },
    { what: 'a byte that never occurs', bytes: [0x0a, 0xff, 0xfe], line: 2, byte: '0xff', offset: 1 },
  ])('that is not UTF-8 is rejected: $what', ({ bytes, line, byte, offset }) => {
    const read = (): string => readText(fileWith(Uint8Array.from(bytes)))

    expect(read).toThrow(NotText)
    expect(read).toThrow(`line ${line}: expected UTF-8, found the byte ${byte} at offset ${offset} of the file`)
  })
})

test('conversion is not suggested for a binary file', () => {
  // Neither file is UTF-8, because of the byte 0x80. Only the first has a zero byte, which marks it as binary.
  expect(() => readText(fileWith(Uint8Array.of(0x41, 0x80, 0)))).toThrow('this is not a text file')
  expect(() => readText(fileWith(Uint8Array.of(0x41, 0x80, 0x41)))).toThrow('iconv -f WINDOWS-1252')
})

test('a directory is rejected', () => {
  expect(() => readText(import.meta.dirname)).toThrow(UsageError)
  expect(() => readText(import.meta.dirname)).toThrow(/cannot be read: EISDIR/)
})
