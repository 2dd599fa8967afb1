import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { DiskError } from '../../core/index.ts'
import { createDirectory, NodeDisk } from './node-disk.ts'
import { QuickSyncs } from './quick-syncs.ts'

// Tests `NodeDisk` on a real temporary directory. Mocks of `node:fs` inject errors and imitate other systems. The calls
// are `write(name, offset, bytes)` and `read(name, offset, length, done)`. An operation without a result gives
// undefined if it succeeds, and a `DiskError` if it fails.

/** How many files a disk keeps open. */
const openFilesMax = 32

/** Windows has no file modes, and never syncs a directory. */
const isWindows = process.platform === 'win32'

/** A disk runs its callbacks through a function of its member. There is no member here. */
const callDirectly = (call: () => void): void => call()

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

/** Returns an operation's outcome, and checks that the callback was not synchronous. */
function outcome<T>(operation: (done: (outcome: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    let returned = false
    operation((result) => (returned ? resolve(result) : reject(new Error('completed inside its own call'))))
    returned = true
  })
}

const text = (result: Uint8Array | DiskError): string => {
  if (result instanceof DiskError) throw result
  return new TextDecoder().decode(result)
}
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)

test('a read returns what was written, up to the end of the file', async () => {
  expect(disk.write('log', 0, bytes('hello, ..'))).toBeUndefined()
  expect(disk.write('log', 7, bytes('world'))).toBeUndefined()

  expect(text(await outcome((done) => disk.read('log', 0, 100, done)))).toBe('hello, world')
  expect(text(await outcome((done) => disk.read('log', 7, 3, done)))).toBe('wor')
  expect(text(await outcome((done) => disk.read('log', 50, 3, done)))).toBe('')
  expect(await outcome((done) => disk.size('log', done))).toBe(12)
  if (!isWindows) expect(fs.statSync(join(directory, 'log')).mode & 0o777).toBe(0o600)
})

test('few files stay open, but a file with unsynced writes always does', async () => {
  const opened = vi.spyOn(fs, 'openSync')
  const closed = vi.spyOn(fs, 'closeSync')

  disk.write('unsynced', 0, bytes('kept'))
  for (let i = 0; i < 50; i++) {
    disk.write(`file-${i}`, 0, bytes(String(i)))
    expect(await outcome((done) => disk.sync(`file-${i}`, done))).toBeUndefined()
  }

  const stillOpen = opened.mock.calls.length - closed.mock.calls.length
  const unsyncedDescriptor = opened.mock.results[0]?.value
  expect(stillOpen).toBe(openFilesMax)
  expect(closed).not.toHaveBeenCalledWith(unsyncedDescriptor)

  // A file that was closed is opened again when it is needed.
  expect(text(await outcome((done) => disk.read('file-0', 0, 9, done)))).toBe('0')
})

test('a read returns a plain array with its own buffer', async () => {
  disk.write('log', 0, bytes('abc'))
  const first = await outcome<Uint8Array | DiskError>((done) => disk.read('log', 0, 3, done))
  disk.write('log', 0, bytes('xyz'))

  expect(text(first)).toBe('abc')
  expect(Buffer.isBuffer(first)).toBe(false)
})

test('a missing file gives not-found, with its name and the operation', async () => {
  for (const operation of [
    (done: (error: unknown) => void) => disk.read('gone', 0, 1, done),
    (done: (error: unknown) => void) => disk.size('gone', done),
    (done: (error: unknown) => void) => disk.sync('gone', done),
    (done: (error: unknown) => void) => disk.remove('gone', done),
    (done: (error: unknown) => void) => disk.rename('gone', 'to', done),
  ]) {
    const error = await outcome(operation)
    expect(error).toMatchObject({ name: 'DiskError', code: 'not-found' })
    expect(error instanceof DiskError ? error.message : '').toContain(join(directory, 'gone'))
  }
})

test('files are created, renamed and removed, and internal files are not listed', async () => {
  fs.writeFileSync(join(directory, '.lock'), '')
  disk.write('b', 0, bytes('b'))
  disk.write('a', 0, bytes('a'))
  expect(await outcome((done) => disk.list(done))).toEqual(['a', 'b'])

  expect(await outcome((done) => disk.rename('a', 'b', done))).toBeUndefined()
  expect(await outcome((done) => disk.syncDirectory(done))).toBeUndefined()
  disk.write('b', 1, bytes('!'))
  expect(fs.readFileSync(join(directory, 'b'), 'utf8')).toBe('a!')

  expect(await outcome((done) => disk.remove('b', done))).toBeUndefined()
  expect(await outcome((done) => disk.list(done))).toEqual([])

  disk.write('b', 0, bytes('new'))
  expect(fs.readFileSync(join(directory, 'b'), 'utf8')).toBe('new')
})

test('a name outside the directory or reserved for the runtime fails an assertion', () => {
  for (const name of ['../x', 'a/b', '', '.', '..', '.lock', 'a\0b']) {
    expect(() => disk.write(name, 0, bytes('x')), JSON.stringify(name)).toThrow('plain file name')
  }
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

describe('a process that can open no more files', () => {
  const failEveryOpen = (): void => {
    vi.spyOn(fs, 'openSync').mockImplementation((path) => {
      throw Object.assign(new Error(`EMFILE: too many open files, open '${String(path)}'`), { code: 'EMFILE' })
    })
  }

  test('gets no-descriptor instead of an I/O error', async () => {
    failEveryOpen()
    expect(disk.write('one', 0, bytes('x'))).toMatchObject({ code: 'no-descriptor', lacks: 'file descriptor' })
    expect(await outcome((done) => disk.sync('one', done))).toMatchObject({ code: 'no-descriptor' })
  })

  test('can still use an allocated file, even after a rename', async () => {
    expect(await outcome((done) => disk.allocate('spare', 4096, done))).toBeUndefined()
    failEveryOpen()

    expect(await outcome((done) => disk.rename('spare', 'next', done))).toBeUndefined()
    expect(disk.write('next', 0, bytes('new'))).toBeUndefined()
    expect(await outcome((done) => disk.sync('next', done))).toBeUndefined()
    expect(text(await outcome((done) => disk.read('next', 0, 3, done)))).toBe('new')
  })
})

test('an allocated file has its size, its blocks and only zeros, and replaces any existing file', async () => {
  // More than the 8 MiB after which the filling syncs, and not a multiple of its writes.
  const size = 9 * 1024 * 1024 + 17
  disk.write('spare', 0, bytes('old'))

  expect(await outcome((done) => disk.allocate('spare', size, done))).toBeUndefined()

  const stats = fs.statSync(join(directory, 'spare'))
  expect(stats.size).toBe(size)
  expect(stats.blocks * 512).toBeGreaterThanOrEqual(size)
  expect(fs.readFileSync(join(directory, 'spare')).every((byte) => byte === 0)).toBe(true)

  expect(disk.write('spare', 0, bytes('new'))).toBeUndefined()
  expect(text(await outcome((done) => disk.read('spare', 0, 4, done)))).toBe('new\0')
})

test('the leftovers of an interrupted allocation are removed', async () => {
  // An allocation fills the file under this temporary name.
  fs.writeFileSync(join(directory, '.filling-spare'), 'half')

  const again = new NodeDisk(directory, callDirectly)

  expect(fs.readdirSync(directory)).toEqual([])
  await again.close()
})

test('a short write is continued until it is complete', () => {
  const write = fs.writeSync
  const short = vi.spyOn(fs, 'writeSync').mockImplementation((...args: unknown[]) => {
    const [descriptor, data, offset, length, position] = args
    const buffer = data instanceof Uint8Array ? data : bytes('')
    const acceptedLength = Math.min(Number(length), 3)
    return write(Number(descriptor), buffer, Number(offset), acceptedLength, Number(position))
  })

  expect(disk.write('log', 0, bytes('0123456789'))).toBeUndefined()
  // Ten bytes, at most three at a time.
  expect(short).toHaveBeenCalledTimes(4)
  expect(fs.readFileSync(join(directory, 'log'), 'utf8')).toBe('0123456789')
})

test('an unreadable sector is distinguished from other read errors', async () => {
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

  vi.restoreAllMocks()
  expect(text(await outcome((done) => disk.read('log', 4, 3, done)))).toBe('456')

  // The same error during a write is a plain I/O error.
  vi.spyOn(fs, 'writeSync').mockImplementation(() => {
    throw broken
  })
  expect(disk.write('log', 0, bytes('x'))).toMatchObject({ code: 'io' })
})

test('a write that makes no progress is an error, never ignored', () => {
  vi.spyOn(fs, 'writeSync').mockReturnValue(0)
  expect(disk.write('log', 0, bytes('x'))).toMatchObject({ code: 'io' })
})

test('a sync covers all earlier writes, so one already in flight does not count', async () => {
  // Each sync of the file system stays in flight until the test calls its entry in `started`.
  const started: (() => void)[] = []
  const hold = (_: number, done: fs.NoParamCallback): void => void started.push(() => done(null))
  vi.spyOn(fs, 'fsync').mockImplementation(hold)
  vi.spyOn(fs, 'fdatasync').mockImplementation(hold)
  const completed: string[] = []

  disk.write('log', 0, bytes('a'))
  disk.sync('log', () => completed.push('a'))
  disk.write('log', 0, bytes('b'))
  disk.sync('log', () => completed.push('b'))
  disk.sync('log', () => completed.push('b too'))
  expect(started.length).toBe(1)

  started[0]?.()
  expect(completed).toEqual(['a'])
  expect(started.length).toBe(2)

  started[1]?.()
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
  const answered = vi.fn<() => void>()

  disk.sync('log', answered)
  expect(blockingSync).toHaveBeenCalledTimes(1)
  expect(answered).not.toHaveBeenCalled()

  expect(await outcome((done) => disk.sync('log', done))).toMatchObject({ code: 'io' })
  expect(answered).toHaveBeenCalledWith(expect.objectContaining({ code: 'io' }))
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
  const rename = fs.rename
  vi.spyOn(fs, 'rename').mockImplementation((from, to, done) => void setTimeout(() => rename(from, to, done), 20))
  disk.write('a', 0, bytes('a'))

  disk.rename('a', 'b', () => order.push('renamed'))
  await outcome((done) => disk.syncDirectory(done))

  expect(order).toEqual(['renamed'])
})

test('closing waits for operations in progress, and releases every descriptor', async () => {
  const countOpenFiles = (): number =>
    fs.readdirSync('/proc/self/fd').filter((fd) => {
      try {
        return fs.readlinkSync(`/proc/self/fd/${fd}`).startsWith(directory)
      } catch {
        // The descriptor was closed after it had been listed.
        return false
      }
    }).length

  let synced = false
  disk.write('a', 0, bytes('a'))
  disk.write('b', 0, bytes('b'))
  disk.sync('a', () => (synced = true))
  disk.remove('b', () => {})

  await disk.close()

  expect(synced).toBe(true)
  if (process.platform === 'linux') expect(countOpenFiles()).toBe(0)
  expect(() => disk.write('a', 0, bytes('a'))).toThrow('closed disk')
})

test('a new directory is private, and a path that is a file is refused', () => {
  const inner = join(directory, 'x', 'y')
  createDirectory(inner)
  if (!isWindows) expect(fs.statSync(inner).mode & 0o777).toBe(0o700)
  // A directory that already exists is accepted.
  createDirectory(inner)

  fs.writeFileSync(join(directory, 'file'), '')
  expect(() => createDirectory(join(directory, 'file'))).toThrow(join(directory, 'file'))
  expect(() => createDirectory(join(directory, 'file', 'below'))).toThrow(join(directory, 'file', 'below'))
})

test.runIf(process.platform === 'linux')('a directory that cannot be created is refused without looping', () => {
  // Below /proc, `mkdir` fails with ENOENT, which makes Node.js's recursive `mkdir` retry forever.
  expect(() => createDirectory('/proc/synod/data')).toThrow('the directory /proc/synod/data cannot be used')
})

describe('syncing a directory', () => {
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

test('a directory on a drive that does not exist is refused', () => {
  // No level of the path exists, not even its root, as can happen on Windows.
  vi.spyOn(fs, 'existsSync').mockReturnValue(false)
  expect(() => createDirectory(join(directory, 'a'))).toThrow('does not exist')
})
