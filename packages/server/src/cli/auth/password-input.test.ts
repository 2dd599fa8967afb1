import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { readPasswordLine } from './password-input.ts'

test.each(['secret', 'secret\r\n', 'пароль\n'])('%j is a password in UTF-8, but not in UTF-16', async (text) => {
  expect(await readPasswordLine(Readable.from([Buffer.from(text)]))).toBe(text.trimEnd())

  const littleEndian = Buffer.from(text, 'utf16le')
  const bigEndian = Buffer.from(text, 'utf16le').swap16()
  for (const bytes of [littleEndian, bigEndian])
    await expect(readPasswordLine(Readable.from([bytes]))).rejects.toThrow('is not UTF-8')
})

test('endless input is refused', async () => {
  const zeros: Readable = new Readable({ read: (size) => void zeros.push(Buffer.alloc(size)) })

  await expect(readPasswordLine(zeros)).rejects.toThrow('longer than 1 MB')
})
