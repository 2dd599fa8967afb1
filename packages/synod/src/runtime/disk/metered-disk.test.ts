import { existsSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MeteredDisk } from './metered-disk.ts'
import { NodeDisk } from './node-disk.ts'

// `MeteredDisk` wraps a disk, and records the duration of writes and syncs in histograms, in seconds. Files whose names
// start with `journal-` are the journal. These tests wrap a real disk in a temporary directory.

let folder = ''
let disk: NodeDisk
let metered: MeteredDisk
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-metered-'))
  // A disk runs its callbacks through a function of its member. There is no member here.
  const callDirectly = (call: () => void): void => call()
  disk = new NodeDisk(folder, callDirectly)
  metered = new MeteredDisk(disk)
})
afterEach(async () => {
  await disk.close()
  rmSync(folder, { recursive: true })
})

const sync = async (name: string): Promise<unknown> => new Promise((resolve) => metered.sync(name, resolve))

test('journal writes and syncs are counted separately from those of other files', async () => {
  metered.write('journal-1', 0, new Uint8Array(100))
  metered.write('snapshot', 0, new Uint8Array(1000))
  await sync('journal-1')
  await sync('journal-1')
  await sync('snapshot')

  const samplesIn = ({ counts }: { counts: Float64Array }): number => counts.reduce((sum, count) => sum + count, 0)
  expect(metered.journalBytes).toBe(100)
  expect(samplesIn(metered.journalWrite)).toBe(1)
  expect(samplesIn(metered.journalSync)).toBe(2)
  expect(samplesIn(metered.otherSync)).toBe(1)
  expect(metered.journalSync.sum).toBeGreaterThan(0)
})

test('the hook before a journal write is not counted in its duration', () => {
  // Only the hook takes time on this clock.
  using now = vi.spyOn(performance, 'now').mockReturnValue(0)
  const journal = join(folder, 'journal-1')
  let sizeInHook: number | undefined
  const withSlowHook = new MeteredDisk(disk, () => {
    sizeInHook = existsSync(journal) ? statSync(journal).size : 0
    now.mockReturnValue(30)
  })

  // The hook does not run for other files.
  withSlowHook.write('snapshot', 0, new Uint8Array(10))
  expect(sizeInHook).toBeUndefined()

  // For the journal, it runs before the write, when the file is still empty.
  withSlowHook.write('journal-1', 0, new Uint8Array(10))
  expect(sizeInHook).toBe(0)
  expect(withSlowHook.journalWrite.sum).toBe(0)
})

test('all operations reach the underlying disk', async () => {
  await new Promise((resolve) => metered.allocate('a', 10, resolve))
  metered.write('a', 0, Uint8Array.of(1, 2))
  await new Promise((resolve) => metered.rename('a', 'b', resolve))

  expect(await new Promise((resolve) => metered.list(resolve))).toEqual(['b'])
  expect(await new Promise((resolve) => metered.size('b', resolve))).toBe(10)
  expect(await new Promise((resolve) => metered.read('b', 0, 2, resolve))).toEqual(new Uint8Array([1, 2]))

  await new Promise((resolve) => metered.remove('b', resolve))
  await new Promise((resolve) => metered.syncDirectory(resolve))
  expect(await new Promise((resolve) => metered.list(resolve))).toEqual([])
})
