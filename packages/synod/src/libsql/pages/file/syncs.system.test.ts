import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { forbidWritingIndex, PagePair } from '../../../../test/fixtures/libsql/page-members.ts'

// Goal: no sync reaches a descriptor that was closed while the sync waited in the thread pool.
// Method: syncs wait until the test ends them, and every descriptor that is closed meanwhile is noted.

/** Stands for a thread pool that is busy with other work. */
class BusyPool {
  /** The descriptors that were closed while a sync of them was waiting. */
  readonly closedEarly: number[] = []
  private waiting: { file: number; done: (error: null) => void }[] = []

  constructor() {
    const { close, closeSync } = fs
    const queueSync = (file: number, done: (error: null) => void): void => void this.waiting.push({ file, done })

    const spies = [
      vi.spyOn(fs, 'fdatasync').mockImplementation(queueSync),
      vi.spyOn(fs, 'closeSync').mockImplementation((file) => closeSync(this.noteClosing(file))),
      vi.spyOn(fs, 'close').mockImplementation((file, done) => close(this.noteClosing(file), done)),
    ]
    syncBuiltinESMExports()

    onTestFinished(() => {
      for (const spy of spies) spy.mockRestore()
      syncBuiltinESMExports()
      this.endSyncs()
    })
  }

  private noteClosing(file: number): number {
    if (this.files.includes(file)) this.closedEarly.push(file)
    return file
  }

  get files(): number[] {
    return this.waiting.map(({ file }) => file)
  }

  async hasSyncs(): Promise<void> {
    await vi.waitUntil(() => this.waiting.length > 0, { interval: 1, timeout: 30_000 })
  }

  endSyncs(): void {
    for (const { done } of this.waiting.splice(0)) done(null)
  }
}

function isOpen(file: number): boolean {
  return fs.existsSync(`/dev/fd/${file}`)
}

test("outside Linux, another member's write does not close the database under a sync", async () => {
  forbidWritingIndex()
  const { follower, write } = new PagePair()
  const pool = new BusyPool()
  const syncing = follower.sync()
  await pool.hasSyncs()

  write('INSERT INTO t VALUES (1)')
  const rows = follower.select('SELECT v FROM t')

  expect([rows, pool.closedEarly]).toEqual([[[1n]], []])
  pool.endSyncs()
  await syncing
})

test('a member that stops during a sync closes its files once that has ended', async () => {
  const { follower } = new PagePair()
  const pool = new BusyPool()
  const syncing = follower.sync()
  await pool.hasSyncs()
  const { files } = pool

  follower.crash()
  pool.endSyncs()
  await syncing

  expect(pool.closedEarly).toEqual([])
  expect(files.filter(isOpen)).toEqual([])
})

test("a member that restarts during a sync keeps the database's descriptor, whose closing would drop its locks", async () => {
  const { follower } = new PagePair()
  const pool = new BusyPool()
  const syncing = follower.sync()
  await pool.hasSyncs()
  const databaseFiles = pool.files.filter((file) => fs.fstatSync(file).ino === fs.statSync(follower.path).ino)

  follower.crash()
  follower.start()
  pool.endSyncs()
  await syncing

  expect(databaseFiles.map(isOpen)).toEqual([true])
})
