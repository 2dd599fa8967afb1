import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { held, HeldThreads, onThread } from '../../../test/fixtures/libsql/held-threads.ts'
import { chunksOf, insertPages, PagePair, rowsIn } from '../../../test/fixtures/libsql/page-members.ts'
import { skipTime } from '../../../test/fixtures/sqlite/gated-threads.ts'
import { Rejected } from '../../core/index.ts'
import { ownContext, ViewEnded, type SqlView } from '../sql/contract.ts'
import type { StatementOptions } from './page-storage.ts'
import { SqlThread } from './threads/sql-thread.ts'

// Goal: a view shows one applied state or fails, and delays checkpoints only within its limits.
// Method: two storages with real files. A thread holds a query for as long as the test needs.

const slowQuery = `SELECT v FROM t WHERE ${onThread}`
const heldQuery = `SELECT ${held}, v FROM t WHERE rowid = 1`
const lookup = 'SELECT v FROM t WHERE rowid = 1'

/** Returns the first row's value as a thread reads it, and as the member's own thread does. */
async function valuesIn(view: SqlView): Promise<unknown[]> {
  return [await rowsIn(view, slowQuery), await rowsIn(view, lookup)].map((rows) => rows[0]?.[0])
}

function pairWithRow(limits: StatementOptions = {}): PagePair & { readonly threads: HeldThreads } {
  const pair = Object.assign(new PagePair(limits), { threads: new HeldThreads() })
  pair.write("INSERT INTO t VALUES ('first')")
  return pair
}

test('a slow query runs once on a thread, and sees the state at its call while the member goes on', async () => {
  const { maker, threads, write, writeElsewhere } = pairWithRow()

  const reading = maker.read(heldQuery)
  write("UPDATE t SET v = 'second'")
  await threads.reached()
  writeElsewhere("UPDATE t SET v = 'third'")

  expect(await maker.read(slowQuery)).toEqual([['third']])
  threads.release()
  expect([await reading, threads.arrivals]).toEqual([[['held', 'first']], 1])
})

test('a view does not show a pending commit, whether that is then kept or undone', async () => {
  const { maker, commit } = pairWithRow()
  const kept = maker.propose("UPDATE t SET v = 'kept'")
  maker.propose("UPDATE t SET v = 'undone'")

  const view = maker.beginRead()

  expect(await valuesIn(view)).toEqual(['first', 'first'])
  commit(kept)
  maker.discard()
  expect(await maker.read(slowQuery)).toEqual([['kept']])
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
    expect(await rowsIn(view, `SELECT * FROM t WHERE ${onThread}`)).toEqual(expected)
    expect(await rowsIn(view, 'SELECT * FROM t')).toEqual(expected)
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

describe('checkpoints', () => {
  test('wait for a view of an earlier commit until it is closed', async () => {
    const { maker, writeElsewhere } = pairWithRow()
    const view = maker.beginRead()
    writeElsewhere("UPDATE t SET v = 'second'")

    expect(await maker.tryCheckpoint()).toBe(false)
    expect(await valuesIn(view)).toEqual(['first', 'first'])

    view.close()
    expect([await maker.tryCheckpoint(), maker.problems]).toEqual([true, []])
  })

  test('wait for the query of a view that has ended, until that has stopped', async () => {
    const { maker, threads, write } = pairWithRow()
    const view = maker.beginRead()
    const reading = Promise.allSettled([view.query(heldQuery, [])])
    await threads.reached()
    write("UPDATE t SET v = 'second'")

    view.close()
    maker.pageStorage['checkpoints'].request()
    await maker.whenReady()
    expect(maker.backlog).toBeGreaterThan(0)

    threads.release()
    await reading
    expect(await maker.tryCheckpoint()).toBe(true)
  })

  test('run beside a view of the newest commit, which keeps its state', async () => {
    const { maker, write } = pairWithRow()
    const view = maker.beginRead()
    await valuesIn(view)

    expect(await maker.tryCheckpoint()).toBe(true)
    write(["UPDATE t SET v = 'second'", insertPages(10)])

    // The first read replaces the view's pages in the connections' caches.
    expect(await valuesIn(maker.beginRead())).toEqual(['second', 'second'])
    expect(await valuesIn(view)).toEqual(['first', 'first'])
  })

  test('leave a view its state after an undone commit', async () => {
    const { maker, write } = pairWithRow()
    const view = maker.beginRead()
    maker.propose("UPDATE t SET v = 'undone'")
    maker.discard()

    await maker.tryCheckpoint()
    write("UPDATE t SET v = 'second'")

    expect(await valuesIn(view)).toEqual(['first', 'first'])
  })
})

describe('a view ends', () => {
  const overLimit = new ViewEnded('it has kept 1 MiB of writes out of the database file')

  test('at the time limit of a read transaction', async () => {
    const { maker, write } = pairWithRow({ readTimeLimit: 600_000 })
    const view = maker.beginRead()
    write("UPDATE t SET v = 'second'")
    maker.files.verify?.()
    expect(view.isOpen()).toBe(true)

    skipTime(600_001)

    expect(await maker.tryCheckpoint()).toBe(true)
    await expect(rowsIn(view, slowQuery)).rejects.toEqual(new ViewEnded('it was open for more than 600000 ms'))
  })

  test('once it has kept too much out of the database file, but a later one stays', async () => {
    const { maker, write } = pairWithRow({ readWalLimit: 2 ** 20 })
    const view = maker.beginRead()
    write(insertPages(200))
    const later = maker.beginRead()
    await maker.tryCheckpoint()
    skipTime(1000)
    await maker.tryCheckpoint()
    expect(view.isOpen()).toBe(true)

    write(insertPages(100))

    await expect(rowsIn(view, lookup)).rejects.toEqual(overLimit)
    expect(await valuesIn(later)).toEqual(['first', 'first'])
  })

  test('only after a second if one transaction exceeds that limit', () => {
    const { maker, write } = pairWithRow({ readWalLimit: 2 ** 20, checkpointFrames: 100 })
    const view = maker.beginRead()
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => clock.mockRestore())

    write(insertPages(300))
    const wasOpen = view.isOpen()
    clock.mockReturnValue(1000)
    maker.files.verify?.()

    expect([wasOpen, view.isOpen()]).toEqual([true, false])
  })

  test.each(['a restart', 'a snapshot'])('at %s, together with its query', async (event) => {
    const { maker, follower, threads, write } = pairWithRow()
    const view = maker.beginRead()
    const reading = maker.read(heldQuery)
    await threads.reached()

    if (event === 'a snapshot') {
      maker.install(chunksOf(follower.storage.snapshot()), follower.index)
    } else {
      maker.stop()
      maker.start()
    }

    expect([view.isOpen(), threads.terminated]).toEqual([false, 1])
    await expect(reading).rejects.toBeInstanceOf(ViewEnded)
    await expect(rowsIn(view, lookup)).rejects.toBeInstanceOf(ViewEnded)
    write("UPDATE t SET v = 'second'")
    expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  })
})

describe('the query of a view that has ended', () => {
  test('is stopped, and its thread runs the next one', async () => {
    const { maker, threads } = pairWithRow()
    const view = maker.beginRead()
    const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 10000)'
    const reading = view.query(`${numbers} SELECT ${held}, max(n) FROM numbers`, [])
    await threads.reached()

    view.close()
    threads.release()

    await expect(reading).rejects.toEqual(new ViewEnded('it was closed'))
    expect(await maker.read(`${numbers} SELECT max(n) FROM numbers`)).toEqual([[10_000n]])
    expect([threads.started, threads.terminated]).toEqual([1, 0])
  })

  test('ends with its thread if it does not stop', async () => {
    const { maker, threads, write } = pairWithRow()
    const view = maker.beginRead()
    const reading = view.query(heldQuery, [])
    await threads.reached()
    write("UPDATE t SET v = 'second'")
    view.close()

    skipTime(501)
    maker.files.verify?.()

    expect(threads.terminated).toBe(1)
    await expect(reading).rejects.toBeInstanceOf(ViewEnded)
    expect([await maker.tryCheckpoint(), await maker.read(slowQuery)]).toEqual([true, [['second']]])
  })

  test('does not start if it is still waiting for a thread', async () => {
    const { maker, threads } = pairWithRow()
    const busy = [1, 2].map(async () => maker.read(heldQuery))
    await threads.reached(2)
    const view = maker.beginRead()
    const waiting = view.query(slowQuery, [])

    view.close()

    await expect(waiting).rejects.toBeInstanceOf(ViewEnded)
    threads.release()
    await Promise.all(busy)
    expect(threads.statements).not.toContain(slowQuery)
  })
})

describe('a query fails for good', () => {
  test('once it has waited for a thread for `timeout`, and does not run', async () => {
    const { maker, threads } = pairWithRow({ timeout: 30_000 })
    const busy = [1, 2].map(async () => maker.read(heldQuery))
    await threads.reached(2)
    const view = maker.beginRead()
    const waiting = view.query(slowQuery, [])

    skipTime(30_001)
    maker.files.verify?.()

    expect(view.isOpen()).toBe(false)
    await expect(waiting).rejects.toThrow(/kept the threads busy for 30000 ms/)
    await expect(waiting).rejects.toBeInstanceOf(Rejected)
    threads.release()
    await Promise.all(busy)
    expect(threads.statements).not.toContain(slowQuery)
  })

  test('at its time limit, although it has started again on another view', async () => {
    const { maker, threads } = pairWithRow({ statementTimeLimit: 600_000 })
    const context = ownContext()
    const queryOnNewView = async (): Promise<unknown> =>
      maker.storage.state.openView(context, false).query(heldQuery, [])
    const first = queryOnNewView().catch((error: unknown) => error)
    await threads.reached()
    skipTime(400_000)
    const second = queryOnNewView().catch((error: unknown) => error)
    await threads.reached(2)

    for (const skipped of [600_001, 600_502]) {
      skipTime(skipped)
      maker.files.verify?.()
    }

    expect(threads.terminated).toBe(2)
    expect(await second).toMatchObject({ detail: { code: 'too-slow' } })
    expect(await first).toMatchObject({ detail: { code: 'too-slow' } })
  })

  test('but not for the time that earlier queries of its transaction have taken', async () => {
    const { maker, threads } = pairWithRow({ statementTimeLimit: 1000, timeout: 1000 })
    const view = maker.beginRead()
    await rowsIn(view, slowQuery)
    skipTime(1001)
    maker.files.verify?.()

    const reading = rowsIn(view, heldQuery)
    await threads.reached()
    maker.files.verify?.()
    threads.release()

    expect(await reading).toEqual([['held', 'first']])
    expect(view.isOpen()).toBe(true)
  })
})

test('a prepared query on a thread blocks the member for no request, even after a new commit', async () => {
  const { maker, write } = pairWithRow()
  await maker.read(slowQuery)
  const call = vi.spyOn(SqlThread.prototype, 'call')
  onTestFinished(() => call.mockRestore())

  write("INSERT INTO t VALUES ('new')")

  expect(await maker.read(slowQuery)).toContainEqual(['new'])
  expect(call).not.toHaveBeenCalled()
})

test('queries get more threads while the first ones are busy', async () => {
  const { maker, threads } = pairWithRow()
  const busy = [1, 2].map(async () => maker.read(heldQuery))
  await threads.reached(2)

  const third = maker.read(slowQuery)
  maker.idle()

  expect([await third, threads.started]).toEqual([[['first']], 3])
  threads.release()
  await Promise.all(busy)
})

test('a result of several slices arrives complete and in order', async () => {
  const { maker, write } = pairWithRow()
  write(insertPages(300))

  expect(await maker.read(slowQuery)).toEqual(maker.select(slowQuery))
})

test('without threads, a member warns once, and runs queries and writes by itself', async () => {
  const { maker, threads, commit } = pairWithRow()
  threads.isForbidden = true

  const queries = await Promise.all([1, 2, 3].map(async () => maker.read(slowQuery)))
  commit(await maker.proposeSlow("UPDATE t SET v = 'second'"))

  expect([...queries.flat(2), maker.value(lookup)]).toEqual(['first', 'first', 'first', 'second'])
  expect(maker.problems).toEqual([expect.stringContaining('cannot start a thread')])
})
