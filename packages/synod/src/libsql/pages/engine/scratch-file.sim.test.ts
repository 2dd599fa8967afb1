import { expect, test } from 'vitest'
import { testSeed } from '../../../../../../scripts/seed.ts'
import { MemoryFile } from '../../../../test/fixtures/libsql/memory-file.ts'
import { choose, seeded } from '../../../core/index.ts'
import { ScratchFile } from './scratch-file.ts'

test('a scratch file of three times its memory behaves like a plain file', () => {
  const random = seeded(testSeed())
  const disk = new MemoryFile()
  const scratch = new ScratchFile(() => disk)
  const plain = new MemoryFile()
  let diskReads = 0
  disk.beforeRead = () => void diskReads++

  for (let step = 1; step <= 4000; step++) {
    const position = choose(random, 12 * 2 ** 20)
    const length = 1 + choose(random, 2 ** choose(random, 17))

    if (step % 1000 === 500) {
      for (const file of [scratch, plain]) file.truncate(position)
    } else if (choose(random, 2) === 0) {
      for (const file of [scratch, plain]) file.write(Buffer.alloc(length, `${step};`), position)
    } else {
      expect(bytesOf(scratch, position, length).equals(bytesOf(plain, position, length)), `step ${step}`).toBe(true)
    }
  }

  expect(scratch.size).toBe(plain.size)
  expect(bytesOf(scratch, 0, plain.size).equals(plain.bytes)).toBe(true)
  expect(diskReads).toBeGreaterThan(100)
})

test('the bytes that were cut off do not come back when the file grows', () => {
  const scratch = new ScratchFile(() => new MemoryFile())
  scratch.write(Buffer.from('abcd'), 0)

  scratch.truncate(1)
  scratch.write(Buffer.from('e'), 3)

  expect(bytesOf(scratch, 0, 4).toString()).toBe('a\0\0e')
})

function bytesOf(file: ScratchFile | MemoryFile, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length, 0xff)
  file.read(bytes, position)
  return bytes
}
