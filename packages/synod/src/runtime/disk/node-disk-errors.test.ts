import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { bytes, callDirectly, outcome, text } from '../../../test/fixtures/runtime/disk-calls.ts'
import type { DiskError } from '../../core/index.ts'
import { NodeDisk } from './node-disk.ts'

// Checks how `NodeDisk` handles failed and partial reads and writes, which mocks of `node:fs` inject. The calls are
// `write(name, offset, bytes)`, which returns undefined if it succeeds, and `read(name, offset, length, done)`.

let directory: string
let disk: NodeDisk
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-disk-'))
  disk = new NodeDisk(directory, callDirectly)
})
afterEach(async () => {
  vi.restoreAllMocks()
  await disk.close()
  fs.rmSync(directory, { recursive: true })
})

test('a full device gives no-space for writes and allocations, and leaves nothing behind', async () => {
  const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
  vi.spyOn(fs, 'writeSync').mockImplementation(() => {
    throw full
  })
  vi.spyOn(fs, 'write').mockImplementation((...args: unknown[]) => {
    const done = args.at(-1)
    if (typeof done === 'function') setImmediate(() => void done(full, 0))
  })

  expect(disk.write('full', 0, bytes('x'))).toMatchObject({ code: 'no-space' })
  const error = await outcome<DiskError | undefined>((done) => disk.allocate('spare', 4096, done))
  expect(error).toMatchObject({ code: 'no-space' })
  // The write has created its file. The allocation has left neither `spare` nor a temporary file.
  expect(fs.readdirSync(directory)).toEqual(['full'])
})

test('a short write is continued until it is complete', () => {
  const write = fs.writeSync
  const shortWrite = vi.spyOn(fs, 'writeSync').mockImplementation((...args: unknown[]) => {
    const [descriptor, buffer, offset, length, position] = args as [number, Uint8Array, number, number, number]
    const acceptedLength = Math.min(length, 3)
    return write(descriptor, buffer, offset, acceptedLength, position)
  })

  expect(disk.write('log', 0, bytes('0123456789'))).toBeUndefined()
  // Ten bytes, at most three at a time.
  expect(shortWrite).toHaveBeenCalledTimes(4)
  expect(fs.readFileSync(join(directory, 'log'), 'utf8')).toBe('0123456789')
})

test('EIO means an unreadable sector in a read, and a plain I/O error in a write', async () => {
  const broken = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' })
  disk.write('log', 0, bytes('0123456789'))
  vi.spyOn(fs, 'read').mockImplementation((...args: unknown[]) => {
    const done = args.at(-1)
    if (typeof done === 'function') setImmediate(() => void done(broken, 0))
  })

  expect(await outcome((done) => disk.read('log', 4, 3, done))).toMatchObject({
    code: 'unreadable',
    message: expect.stringMatching(/^cannot read at offset 4 of .*log: EIO: i\/o error, read$/),
  })

  // The file can be read again once the device has recovered.
  vi.restoreAllMocks()
  expect(text(await outcome((done) => disk.read('log', 4, 3, done)))).toBe('456')

  vi.spyOn(fs, 'writeSync').mockImplementation(() => {
    throw broken
  })
  expect(disk.write('log', 0, bytes('x'))).toMatchObject({ code: 'io' })
})

test('a write that makes no progress is an error, never ignored', () => {
  vi.spyOn(fs, 'writeSync').mockReturnValue(0)
  expect(disk.write('log', 0, bytes('x'))).toMatchObject({ code: 'io' })
})
