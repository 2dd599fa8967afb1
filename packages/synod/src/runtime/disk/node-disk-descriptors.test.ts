import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { bytes, callDirectly, outcome, text } from '../../../test/fixtures/runtime/disk-calls.ts'
import { NodeDisk } from './node-disk.ts'

// Checks which files `NodeDisk` keeps open, and when it closes them. `write(name, offset, bytes)` opens or creates a
// file. An operation without a result gives undefined if it succeeds.

/** How many files a disk keeps open. */
const openFilesMax = 32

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
