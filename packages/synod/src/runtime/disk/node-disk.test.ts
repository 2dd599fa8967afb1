import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { bytes, callDirectly, isWindows, outcome, text } from '../../../test/fixtures/runtime/disk-calls.ts'
import { DiskError } from '../../core/index.ts'
import { NodeDisk } from './node-disk.ts'

// Tests the basic operations of `NodeDisk` on a real temporary directory. The calls are `write(name, offset, bytes)` and
// `read(name, offset, length, done)`. An operation without a result gives undefined if it succeeds, and a `DiskError`
// if it fails.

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

test('a read returns what was written, up to the end of the file', async () => {
  expect(disk.write('log', 0, bytes('hello, ..'))).toBeUndefined()
  expect(disk.write('log', 7, bytes('world'))).toBeUndefined()

  expect(text(await outcome((done) => disk.read('log', 0, 100, done)))).toBe('hello, world')
  expect(text(await outcome((done) => disk.read('log', 7, 3, done)))).toBe('wor')
  expect(text(await outcome((done) => disk.read('log', 50, 3, done)))).toBe('')
  expect(await outcome((done) => disk.size('log', done))).toBe('hello, world'.length)
})

test.skipIf(isWindows)('only its owner can access a new file', () => {
  disk.write('log', 0, bytes('a'))

  expect(fs.statSync(join(directory, 'log')).mode & 0o777).toBe(0o600)
})

test('a read returns a plain array with its own buffer', async () => {
  disk.write('log', 0, bytes('abc'))
  const first = await outcome<Uint8Array | DiskError>((done) => disk.read('log', 0, 3, done))
  disk.write('log', 0, bytes('xyz'))

  expect(text(first)).toBe('abc')
  expect(Buffer.isBuffer(first)).toBe(false)
})

test('every operation on a missing file gives not-found, with its path', async () => {
  const errors = [
    await outcome((done) => disk.read('gone', 0, 1, done)),
    await outcome((done) => disk.size('gone', done)),
    await outcome((done) => disk.sync('gone', done)),
    await outcome((done) => disk.remove('gone', done)),
    await outcome((done) => disk.rename('gone', 'to', done)),
  ]

  for (const error of errors) {
    expect(error).toBeInstanceOf(DiskError)
    expect(error).toMatchObject({
      name: 'DiskError',
      code: 'not-found',
      message: expect.stringContaining(join(directory, 'gone')),
    })
  }
})

test('files are created, renamed and removed, and internal files are not listed', async () => {
  fs.writeFileSync(join(directory, '.lock'), '')
  disk.write('b', 0, bytes('b'))
  disk.write('a', 0, bytes('a'))
  expect(await outcome((done) => disk.list(done))).toEqual(['a', 'b'])

  // After the rename, a write to b must go to the file that was a.
  expect(await outcome((done) => disk.rename('a', 'b', done))).toBeUndefined()
  expect(await outcome((done) => disk.syncDirectory(done))).toBeUndefined()
  disk.write('b', 1, bytes('!'))
  expect(fs.readFileSync(join(directory, 'b'), 'utf8')).toBe('a!')

  expect(await outcome((done) => disk.remove('b', done))).toBeUndefined()
  expect(await outcome((done) => disk.list(done))).toEqual([])

  // After the removal, a write to b must create a new file.
  disk.write('b', 0, bytes('new'))
  expect(fs.readFileSync(join(directory, 'b'), 'utf8')).toBe('new')
})

test('a name outside the directory or reserved for the runtime fails an assertion', () => {
  for (const name of ['../x', 'a/b', '', '.', '..', '.lock', 'a\0b']) {
    expect(() => disk.write(name, 0, bytes('x')), JSON.stringify(name)).toThrow('plain file name')
  }
})

test('an allocated file has its size, its blocks and only zeros, and replaces any existing file', async () => {
  // More than the 8 MiB after which the filling syncs, and not a multiple of its writes.
  const size = 9 * 1024 * 1024 + 17
  disk.write('spare', 0, bytes('old'))

  expect(await outcome((done) => disk.allocate('spare', size, done))).toBeUndefined()

  const stats = fs.statSync(join(directory, 'spare'))
  expect(stats.size).toBe(size)
  const blockBytes = 512
  expect(stats.blocks * blockBytes).toBeGreaterThanOrEqual(size)
  expect(fs.readFileSync(join(directory, 'spare')).every((byte) => byte === 0)).toBe(true)

  expect(disk.write('spare', 0, bytes('new'))).toBeUndefined()
  expect(text(await outcome((done) => disk.read('spare', 0, 4, done)))).toBe('new\0')
})

test('the leftovers of an interrupted allocation are removed', async () => {
  // An allocation fills the file under this temporary name.
  fs.writeFileSync(join(directory, '.filling-spare'), 'half')

  const reopened = new NodeDisk(directory, callDirectly)

  expect(fs.readdirSync(directory)).toEqual([])
  await reopened.close()
})
