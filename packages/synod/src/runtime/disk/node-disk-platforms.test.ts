import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { bytes, callDirectly, isWindows, outcome, text } from '../../../test/fixtures/runtime/disk-calls.ts'
import { createDirectory } from './create-directory.ts'
import { NodeDisk } from './node-disk.ts'

// Checks that `NodeDisk` works on Windows, in Deno and Bun, and on file systems that cannot sync a directory. Mocks
// imitate each of them. An operation without a result gives undefined if it succeeds.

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

describe('syncing a directory', () => {
  // Both `createDirectory` and `NodeDisk` sync directories, so each test checks both.
  const failSyncs = (code: string): void => {
    const error = Object.assign(new Error(`${code}: fsync`), { code })
    vi.spyOn(fs, 'fsync').mockImplementation((_, done) => void setImmediate(done, error))
    vi.spyOn(fs, 'fsyncSync').mockImplementation(() => {
      throw error
    })
  }

  test('is skipped on Windows, which refuses it', async () => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
    failSyncs('EPERM')
    const path = join(directory, 'a', 'b')
    createDirectory(path)
    const windows = new NodeDisk(path, callDirectly)
    expect(await outcome((done) => windows.syncDirectory(done))).toBeUndefined()
    await windows.close()
  })

  test.each(['EINVAL', 'ENOTSUP'])('succeeds on a file system that returns %s', async (code) => {
    failSyncs(code)
    createDirectory(join(directory, 'a'))
    expect(await outcome((done) => disk.syncDirectory(done))).toBeUndefined()
  })

  test.skipIf(isWindows).each(['EIO', 'EPERM'])('fails with %s', async (code) => {
    failSyncs(code)
    expect(() => createDirectory(join(directory, 'a'))).toThrow(code)
    expect(await outcome((done) => disk.syncDirectory(done))).toMatchObject({ code: 'io' })
  })
})

test('a callback without an error argument means success, as in Deno', async () => {
  vi.spyOn(fs, 'fsync').mockImplementation((_, done) => void setImmediate(done as () => void))
  const rename = fs.rename
  vi.spyOn(fs, 'rename').mockImplementation((from, to, done) => rename(from, to, () => (done as () => void)()))

  expect(await outcome((done) => disk.allocate('spare', 16, done))).toBeUndefined()
  expect(await outcome((done) => disk.rename('spare', 'log', done))).toBeUndefined()
  expect(await outcome((done) => disk.sync('log', done))).toBeUndefined()
  expect(await outcome((done) => disk.syncDirectory(done))).toBeUndefined()
})

test('a file is synced on a runtime without `performance.nodeTiming`, such as Bun', async () => {
  vi.stubGlobal('performance', { now: performance.now.bind(performance) })
  onTestFinished(() => void vi.unstubAllGlobals())
  disk.write('log', 0, bytes('a'))
  expect(await outcome((done) => disk.sync('log', done))).toBeUndefined()
})

test('on Windows, a file is closed before it is replaced, and a refused rename is tried again', async () => {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  const opened = vi.spyOn(fs, 'openSync')
  const closed = vi.spyOn(fs, 'closeSync')
  disk.write('identity', 0, bytes('old'))
  disk.write('aside', 0, bytes('new'))
  vi.spyOn(fs, 'rename').mockImplementationOnce((_from, _to, done) => {
    // The first file that was opened is `identity`, which the rename replaces.
    expect(closed).toHaveBeenCalledWith(opened.mock.results[0]?.value)
    setImmediate(done, Object.assign(new Error('a virus scanner has the file open'), { code: 'EPERM' }))
  })

  expect(await outcome((done) => disk.rename('aside', 'identity', done))).toBeUndefined()
  expect(text(await outcome((done) => disk.read('identity', 0, 9, done)))).toBe('new')
})
