import { statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { GatedThreads, skipTime } from '../../../test/fixtures/sqlite/gated-threads.ts'
import { chunksOf, insertPages, PagePair, rowsIn, type PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { ViewEnded, type SqlView } from '../sql/contract.ts'
import type { StatementOptions } from './page-storage.ts'
import { WorkerThread } from './threads/sql-thread.ts'

// Goal: a view shows one applied state or fails, and delays checkpoints only within its limits. See "Threads" in README.md.
// Method: two storages with real threads and files. A gate holds a query for as long as the test needs.

/** The filter makes it run on a thread. */
const scan = 'SELECT v FROM t WHERE v IS NOT NULL'
const lookup = 'SELECT v FROM t WHERE rowid = 1'

/** A checkpoint of this many pages runs on a thread. */
const manyPages = 4200

/** Returns the first row's value as a thread reads it, and as the member's own thread does. */
async function valuesIn(view: SqlView): Promise<unknown[]> {
  return [await rowsIn(view, scan), await rowsIn(view, lookup)].map((rows) => rows[0]?.[0])
}

function pairWithRow(limits: StatementOptions = {}): PagePair {
  const pair = new PagePair(limits)
  pair.write("INSERT INTO t VALUES ('first')")
  return pair
}

/** Lets the member try a checkpoint, and returns whether that has emptied the WAL. */
async function tryCheckpoint(member: PageMember): Promise<boolean> {
  member.save()
  member.idle()
  await member.whenReady()

  member.files.verify?.()
  return statSync(`${member.path}-wal`).size === 0
}

test('a slow query runs once on a thread, and sees the state at its call while the member goes on', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, write, writeElsewhere } = pairWithRow()

  const reading = maker.read(`SELECT ${gate.sql}, v FROM t`)
  write("UPDATE t SET v = 'second'")
  await gate.reached()
  writeElsewhere("UPDATE t SET v = 'third'")

  expect(await maker.read(scan)).toEqual([['third']])
  gate.open()
  expect([await reading, gate.arrivals]).toEqual([[['thread', 'first']], 1])
})

test('a view does not show a pending commit, whether that is then kept or undone', async () => {
  const { maker, commit } = pairWithRow()
  const kept = maker.propose("UPDATE t SET v = 'kept'")
  maker.propose("UPDATE t SET v = 'undone'")

  const view = maker.beginRead()

  expect(await valuesIn(view)).toEqual(['first', 'first'])
  commit(kept)
  maker.discard()
  expect(await maker.read(scan)).toEqual([['kept']])
  expect(await valuesIn(view)).toEqual(['first', 'first'])
})

test('many views each keep their own state and schema', async () => {
  const { maker, write, writeElsewhere } = pairWithRow()
  const numbers = [0, 1, 2, 3, 4, 5, 6, 7]

  const views = numbers.map((number) => {
    const writeSomewhere = number % 2 === 0 ? write : writeElsewhere
    writeSomewhere([`ALTER TABLE t ADD c${number}`, `UPDATE t SET v = 'state ${number}'`])
    return maker.beginRead()
  })

  for (const [number, view] of [...views.entries()].toReversed()) {
    const expected = [[`state ${number}`, ...numbers.slice(0, number + 1).map(() => null)]]
    expect(await rowsIn(view, 'SELECT * FROM t WHERE v IS NOT NULL')).toEqual(expected)
    expect(await rowsIn(view, 'SELECT * FROM t WHERE rowid = 1')).toEqual(expected)
  }
})

test("an earlier view can be read while another member's large transaction is being written", async () => {
  const { maker, follower, write } = pairWithRow()
  const view = maker.beginRead()
  write("UPDATE t SET v = 'second'")
  const entries = follower.propose(insertPages(1100))
  follower.apply(entries)
  maker.apply(entries.slice(0, -1))

  expect(maker.pages.prepareStaged()).toBe(true)

  expect(await valuesIn(view)).toEqual(['first', 'first'])
  view.close()
  maker.apply(entries.slice(-1))
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a view of an earlier commit prevents checkpoints until it is closed', async () => {
  const { maker, writeElsewhere } = pairWithRow()
  const view = maker.beginRead()
  writeElsewhere("UPDATE t SET v = 'second'")

  expect(await tryCheckpoint(maker)).toBe(false)
  expect(await valuesIn(view)).toEqual(['first', 'first'])

  view.close()
  expect(await tryCheckpoint(maker)).toBe(true)
  expect(maker.problems).toEqual([])
})

test('a view of the newest commit outlasts a checkpoint', async () => {
  const { maker, write } = pairWithRow()
  const view = maker.beginRead()
  await valuesIn(view)

  expect(await tryCheckpoint(maker)).toBe(true)
  write(["UPDATE t SET v = 'second'", insertPages(10)])

  // The first read replaces the view's pages in the connections' caches.
  expect(await valuesIn(maker.beginRead())).toEqual(['second', 'second'])
  expect(await valuesIn(view)).toEqual(['first', 'first'])
})

test('a view keeps its state across an undone commit and an attempt to checkpoint', async () => {
  const { maker, write } = pairWithRow()
  const view = maker.beginRead()
  maker.propose("UPDATE t SET v = 'undone'")
  maker.discard()

  await tryCheckpoint(maker)
  write("UPDATE t SET v = 'second'")

  expect(await valuesIn(view)).toEqual(['first', 'first'])
})

test('a read transaction ends at its time limit', async () => {
  const { maker, write } = pairWithRow({ readTimeLimit: 600_000 })
  const view = maker.beginRead()
  write("UPDATE t SET v = 'second'")
  maker.files.verify?.()
  expect(view.isOpen()).toBe(true)

  skipTime(600_001)

  expect(await tryCheckpoint(maker)).toBe(true)
  await expect(rowsIn(view, scan)).rejects.toEqual(new ViewEnded('it was open for more than 600000 ms'))
})

test('a read transaction ends once it has kept too much in the WAL', async () => {
  const { maker, write } = pairWithRow({ readWalLimit: 2 ** 20 })
  const view = maker.beginRead()
  write(insertPages(200))
  expect(await tryCheckpoint(maker)).toBe(false)

  write(insertPages(100))

  expect(await tryCheckpoint(maker)).toBe(true)
  await expect(rowsIn(view, lookup)).rejects.toEqual(new ViewEnded('it has kept 1 MiB of writes in the WAL'))
  expect(maker.problems).toEqual([])
})

test('a member copies its database once, to get rid of a query that keeps too much in the WAL', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, follower, write } = pairWithRow({ readWalLimit: 2 ** 20 })
  const reading = maker.read(`SELECT ${gate.sql}, v FROM t`)
  await gate.reached()
  write("UPDATE t SET v = 'second'")
  expect(await tryCheckpoint(maker)).toBe(false)

  write(insertPages(300))

  expect(await tryCheckpoint(maker)).toBe(true)
  write("UPDATE t SET v = 'third'")
  expect(await tryCheckpoint(maker)).toBe(true)
  expect(maker.problems).toEqual([expect.stringContaining('copying the database')])
  gate.open()
  expect(await reading).toEqual([['thread', 'first']])
  expect(await maker.read('SELECT DISTINCT v FROM t')).toEqual([['third']])
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a query that was left with the old file delays no later checkpoint, even if it had the newest commit', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, write } = pairWithRow({ readWalLimit: 2 ** 20 })
  write(insertPages(300))
  const reading = maker.read(`SELECT ${gate.sql}, count(*) FROM t`)
  await gate.reached()
  expect(await tryCheckpoint(maker)).toBe(true)

  write('DELETE FROM t WHERE rowid = 1')

  expect(await tryCheckpoint(maker)).toBe(true)
  gate.open()
  expect(await reading).toEqual([['thread', 301n]])
})

test.each(['a restart', 'a snapshot'])(
  'views and their queries end at %s, and leave the new files alone',
  async (event) => {
    const threads = new GatedThreads()
    const gate = threads.newGate()
    const { maker, follower, write } = pairWithRow()
    await maker.sync()
    const view = maker.beginRead()
    const reading = maker.read(`SELECT ${gate.sql}, v FROM t`)
    await gate.reached()

    if (event === 'a snapshot') {
      maker.install(chunksOf(follower.storage.snapshot()), follower.index)
    } else {
      maker.stop()
      maker.start()
    }

    await expect(reading).rejects.toBeInstanceOf(ViewEnded)
    await expect(rowsIn(view, lookup)).rejects.toBeInstanceOf(ViewEnded)
    write("UPDATE t SET v = 'second'")
    expect(await tryCheckpoint(maker)).toBe(true)
    gate.open()
    await threads.exited()
    expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  },
)

test('a query on a thread blocks the member for one request if there is a new commit, and otherwise for none', async () => {
  const { maker, write } = new PagePair()
  await maker.read(scan)
  const call = vi.spyOn(WorkerThread.prototype, 'call')
  onTestFinished(() => call.mockRestore())

  await maker.read(scan)
  expect(call).toHaveBeenCalledTimes(0)

  write("INSERT INTO t VALUES ('new')")
  expect(await maker.read(scan)).toContainEqual(['new'])
  expect(call).toHaveBeenCalledTimes(1)
})

test('queries get more threads while the first ones are busy', async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const { maker } = pairWithRow()
  const held = [1, 2].map(() => maker.read(`SELECT ${gate.sql} FROM t`))
  await gate.reached(2)

  const third = maker.read(scan)
  maker.idle()

  expect([await third, threads.started.length]).toEqual([[['first']], 3])
  gate.open()
  await Promise.all(held)
})

test('a result of several slices arrives complete and in order', async () => {
  const { maker, write } = pairWithRow()
  write(insertPages(300))

  expect(await maker.read(scan)).toEqual(maker.select(scan))
})

test('without threads, a member warns once, and runs queries, writes and large checkpoints by itself', async () => {
  const threads = new GatedThreads()
  const gate = threads.openGate()
  threads.isForbidden = true
  const { maker, write, commit } = pairWithRow()

  const queries = await Promise.all([1, 2, 3].map(() => maker.read(`SELECT ${gate.sql} FROM t`)))
  commit(await maker.proposeSlow(`UPDATE t SET v = ${gate.sql}`))
  write(insertPages(manyPages))

  expect(await tryCheckpoint(maker)).toBe(true)
  expect([...queries.flat(2), maker.value(lookup)]).toEqual(['member', 'member', 'member', 'member'])
  expect(maker.problems).toEqual([expect.stringContaining('cannot start a thread')])
})

test('queries and large checkpoints get threads although a module that NODE_OPTIONS preloads fails there', async () => {
  const gate = new GatedThreads().openGate()
  const { maker, write } = pairWithRow()
  const failing = join(maker.directory, 'failing.cjs')
  writeFileSync(failing, "throw new Error('the port is in use')")
  vi.stubEnv('NODE_OPTIONS', `--require ${failing}`)
  onTestFinished(() => void vi.unstubAllEnvs())

  const rows = await maker.read(`SELECT ${gate.sql} FROM t`)
  write(insertPages(manyPages))

  expect(await tryCheckpoint(maker)).toBe(true)
  expect([rows, maker.problems]).toEqual([[['thread']], []])
})
