import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { bytes, callDirectly, outcome } from '../../../test/fixtures/runtime/disk-calls.ts'
import { NodeDisk } from './node-disk.ts'
import { QuickSyncs } from './quick-syncs.ts'

// Checks that `NodeDisk` reports a sync as successful only if all earlier writes are durable. A sync normally runs in
// libuv's thread pool. It runs on the main thread if `QuickSyncs.allows` expects it to be quick.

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

test('a sync covers all earlier writes, so one already in flight does not count', async () => {
  // Each sync of the file system stays in flight until the test finishes it.
  const started: { finish: () => void }[] = []
  const hold = (_: number, done: fs.NoParamCallback): void => void started.push({ finish: () => done(null) })
  vi.spyOn(fs, 'fsync').mockImplementation(hold)
  vi.spyOn(fs, 'fdatasync').mockImplementation(hold)
  const completed: string[] = []

  disk.write('log', 0, bytes('a'))
  disk.sync('log', () => completed.push('a'))
  disk.write('log', 0, bytes('b'))
  disk.sync('log', () => completed.push('b'))
  disk.sync('log', () => completed.push('b too'))
  expect(started.length).toBe(1)

  started[0]?.finish()
  expect(completed).toEqual(['a'])
  expect(started.length).toBe(2)

  started[1]?.finish()
  expect(completed).toEqual(['a', 'b', 'b too'])
  expect(started.length).toBe(2)
})

test('metadata is synced only if the length has changed', async () => {
  const fsync = vi.spyOn(fs, 'fsync')
  const fdatasync = vi.spyOn(fs, 'fdatasync')
  const syncs = (): object => ({ withMetadata: fsync.mock.calls.length, dataOnly: fdatasync.mock.calls.length })

  disk.write('log', 0, bytes('abc'))
  await outcome((done) => disk.sync('log', done))
  expect(syncs()).toEqual({ withMetadata: 1, dataOnly: 0 })

  disk.write('log', 0, bytes('xyz'))
  await outcome((done) => disk.sync('log', done))
  expect(syncs()).toEqual({ withMetadata: 1, dataOnly: 1 })

  disk.write('log', 2, bytes('longer'))
  await outcome((done) => disk.sync('log', done))
  expect(syncs()).toEqual({ withMetadata: 2, dataOnly: 1 })
})

test('after a failed sync no later one of that file succeeds', async () => {
  const broken = Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
  const failing = vi.spyOn(fs, 'fsync').mockImplementation((_, done) => void setImmediate(done, broken))
  disk.write('log', 0, bytes('a'))

  expect(await outcome((done) => disk.sync('log', done))).toMatchObject({ code: 'io' })

  failing.mockRestore()
  expect(await outcome((done) => disk.sync('log', done))).toMatchObject({ code: 'io' })
})

test('a sync on the main thread calls back in a later tick, and its failure is permanent too', async () => {
  vi.spyOn(QuickSyncs.prototype, 'allows').mockReturnValue(true)
  // A new file's first sync includes its metadata, and so always runs in the pool.
  disk.write('log', 0, bytes('abc'))
  await outcome((done) => disk.sync('log', done))

  const blockingSync = vi.spyOn(fs, 'fdatasyncSync').mockImplementationOnce(() => {
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
  })
  const callback = vi.fn<() => void>()

  disk.sync('log', callback)
  expect(blockingSync).toHaveBeenCalledTimes(1)
  expect(callback).not.toHaveBeenCalled()

  // The mock fails only once, but the next sync reports the failure too.
  expect(await outcome((done) => disk.sync('log', done))).toMatchObject({ code: 'io' })
  expect(callback).toHaveBeenCalledWith(expect.objectContaining({ code: 'io' }))
})

test('no sync runs on the main thread while the member must stay responsive', async () => {
  vi.spyOn(QuickSyncs.prototype, 'allows').mockReturnValue(true)
  const blockingSync = vi.spyOn(fs, 'fdatasyncSync')
  const mayBlock = (): boolean => false
  const responsive = new NodeDisk(disk.directory, callDirectly, mayBlock)

  // The first sync of a new file always runs in the pool, so only the second one tests this.
  for (let i = 0; i < 2; i++) {
    responsive.write('log', 0, bytes('abc'))
    expect(await outcome((done) => responsive.sync('log', done))).toBeUndefined()
  }
  await responsive.close()

  expect(blockingSync).not.toHaveBeenCalled()
})

test('a rename completes before a later directory sync starts', async () => {
  const order: string[] = []
  // Delay the rename, so that a sync which did not wait would overtake it.
  const rename = fs.rename
  vi.spyOn(fs, 'rename').mockImplementation((from, to, done) => void setTimeout(() => rename(from, to, done), 20))
  disk.write('a', 0, bytes('a'))

  disk.rename('a', 'b', () => order.push('renamed'))
  await outcome((done) => disk.syncDirectory(done))

  expect(order).toEqual(['renamed'])
})
