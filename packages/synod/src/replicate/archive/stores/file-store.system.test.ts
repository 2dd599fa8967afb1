import { existsSync, mkdirSync, readdirSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { listKeys, readObject, testStoreContract } from '../../../../test/fixtures/replicate/store-contract.ts'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { FileStore } from './file-store.ts'

const bytes = Buffer.from('bytes')

testStoreContract(async () => new FileStore(folder()))

async function expectAllCallsToFail(store: FileStore, advice: string): Promise<void> {
  const failure = { code: 'unavailable', message: expect.stringContaining(advice) }
  await expect(listKeys(store)).rejects.toMatchObject(failure)
  await expect(readObject(store, 'a/b')).rejects.toMatchObject(failure)
  await expect(store.put('a/b', bytes)).rejects.toMatchObject(failure)
  await expect(store.delete('a/b')).rejects.toMatchObject(failure)
}

/** Node.js does not export the class of file handles. */
async function fileHandlePrototype(): Promise<FileHandle> {
  await using handle = await open(import.meta.filename)
  return Object.getPrototypeOf(handle) as FileHandle
}

test.skipIf(process.platform === 'win32')('an object is private, like the data that it copies', async () => {
  const directory = folder()

  await new FileStore(directory).put('a/b', bytes)

  expect(statSync(join(directory, 'a/b')).mode & 0o777).toBe(0o600)
})

test('a missing directory is not an empty archive, and is not created', async () => {
  const directory = join(folder(), 'shop')

  await expectAllCallsToFail(new FileStore(directory), 'Mount its volume')

  expect(existsSync(directory)).toBe(false)
})

test('a mount point is not an empty archive while its volume is gone', async () => {
  const mountPoint = join(folder(), 'mount')
  mkdirSync(mountPoint)
  const store = new FileStore(mountPoint)
  await store.put('a/b', bytes)

  renameSync(mountPoint, `${mountPoint}-volume`)
  mkdirSync(mountPoint)
  await expectAllCallsToFail(store, 'Mount the volume again')

  renameSync(`${mountPoint}-volume`, mountPoint)
  expect(await listKeys(store)).toEqual(['a/b'])
})

test('a listing fails if the volume disappears in the middle of it', async () => {
  const directory = join(folder(), 'shop')
  mkdirSync(directory)
  const store = new FileStore(directory)
  await store.put('a/1', bytes)
  await store.put('b/1', bytes)
  const listing = store.list('')[Symbol.asyncIterator]()
  await listing.next()

  renameSync(directory, `${directory}-gone`)

  await expect(listing.next()).rejects.toMatchObject({ code: 'unavailable' })
})

test('an object is synced before it gets its name, and its folders afterward', async () => {
  const directory = folder()
  const existedAtSync: boolean[] = []
  using sync = vi.spyOn(await fileHandlePrototype(), 'sync')
  sync.mockImplementation(async () => void existedAtSync.push(existsSync(join(directory, 'a/b/c'))))

  await new FileStore(directory).put('a/b/c', bytes)

  expect(existedAtSync).toEqual([false, true, true, true])
})

test('a full disk fails the upload, and leaves no file', async () => {
  const directory = folder()
  using write = vi.spyOn(await fileHandlePrototype(), 'writeFile')
  write.mockRejectedValue(new Error('ENOSPC: no space left on device'))

  const putting = new FileStore(directory).put('a/b', bytes)

  await expect(putting).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('no space') })
  expect(readdirSync(directory, { recursive: true })).toEqual(['.uploads'])
})

test("removes the uploads that a crash has left, but not another member's current one", async () => {
  const directory = folder()
  const uploads = join(directory, '.uploads')
  mkdirSync(uploads)
  writeFileSync(join(uploads, 'current'), bytes)
  writeFileSync(join(uploads, 'abandoned'), bytes)
  utimesSync(join(uploads, 'abandoned'), 0, 0)
  const store = new FileStore(directory)

  await store.put('a', bytes)

  expect(readdirSync(uploads)).toEqual(['current'])
  expect(await listKeys(store)).toEqual(['a'])
})

test("a listing has each file's modification time", async () => {
  const directory = folder()
  writeFileSync(join(directory, 'a'), bytes)
  utimesSync(join(directory, 'a'), 60, 60)

  const { value } = await new FileStore(directory).list('')[Symbol.asyncIterator]().next()

  expect(value).toEqual({ key: 'a', size: 5, modifiedAt: 60_000 })
})

test('deleting the last object of a folder removes the folder', async () => {
  const directory = folder()
  const store = new FileStore(directory)
  await store.put('a/b/c', bytes)

  await store.delete('a/b/c')

  expect(readdirSync(directory)).toEqual(['.uploads'])
})
